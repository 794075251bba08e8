/** The keys as a tree. Each open folder holds one page of its entries, and reads it again when the store changes. */
import { type ComponentProps, Fragment, useEffect, useRef, useState } from 'react';
import { counted, grouped } from '../../../common/text/amounts.js';
import type { Cursor, Entry, Listing } from '../../keys/protocol.js';
import { folderOf, foldersAbove, shortPath, withFolder, withoutFolder } from '../model/key-paths.js';
import { navigate } from '../route.js';
import { useLive, useRead } from './live.js';
import { onTreeKey, useRovingFocus } from './tree-keyboard.js';

/** A folder at this depth becomes the tree's prefix, so that indentation leaves space for the names. */
const levels_max = 10;
const firstPage: Cursor = { from: '' };

interface TreeProps {
  readonly prefix: string;
  readonly selected: string;
}

export function Tree({ prefix, selected }: TreeProps) {
  const tree = useRef<HTMLDivElement>(null);
  const [open, setOpen] = useState<readonly string[]>([]);
  useRovingFocus(tree);
  // Reveal a key only when it is newly selected, because the user may search elsewhere afterwards.
  useEffect(() => {
    if (!selected.startsWith(prefix)) return;
    const folders = foldersAbove(selected, prefix, levels_max);
    if (folders.length === levels_max) navigate({ prefix: folderOf(selected) });
    else setOpen((before) => folders.reduce(withFolder, before));
  }, [selected]);
  const activate = ({ kind, path }: Entry, level: number): void => {
    if (kind === 'key') navigate({ key: path });
    else if (open.includes(path)) setOpen(withoutFolder(open, path));
    else if (level >= levels_max) navigate({ prefix: path });
    else setOpen(withFolder(open, path));
  };
  return (
    <div ref={tree} className="key-tree" role="tree" aria-label="Keys" onKeyDown={onTreeKey}>
      <Folder prefix={prefix} level={1} selected={selected} open={open} activate={activate} />
    </div>
  );
}

interface FolderProps extends TreeProps {
  readonly level: number;
  readonly open: readonly string[];
  readonly activate: (entry: Entry, level: number) => void;
}

/** The page that the user turned to, or else the one with the selected key. */
function usePage({ prefix, selected }: TreeProps) {
  const { revision, stale } = useLive();
  const [turned, setTurned] = useState({ prefix, cursor: firstPage });
  const cursor = turned.prefix === prefix ? turned.cursor : firstPage;
  const reading = useRead('list', { prefix, stale, ...cursor }, revision);
  const turn = (to: Cursor): void => setTurned({ prefix, cursor: to });
  const revealed = useRef('');
  useEffect(() => {
    const page = reading.result;
    if (page?.request.prefix !== prefix || revealed.current === selected) return;
    revealed.current = selected;
    if (selected === '' || !selected.startsWith(prefix) || page.earlier + page.later === 0) return;
    const from = foldersAbove(selected, prefix, 1)[0] ?? selected;
    if (!page.entries.some(({ path }) => path === from)) turn({ from });
  });
  return { ...reading, turn };
}

function Folder(props: FolderProps) {
  const { prefix, level, selected, open, activate } = props;
  const { result: page, failure, turn } = usePage(props);
  const request = JSON.stringify(page?.request);
  const drawnRequest = useRef(request);
  const firstRow = useRef<HTMLDivElement>(null);
  const isTurning = useRef(false);
  useEffect(() => {
    drawnRequest.current = request;
    if (isTurning.current) firstRow.current?.focus();
    isTurning.current = false;
  }, [request]);
  if (page === undefined || (failure !== undefined && page.request.prefix !== prefix)) {
    return (
      <Row level={level} className="note">
        {failure?.error ?? 'reading …'}
      </Row>
    );
  }
  if (page.entries.length === 0) return <NoKeys prefix={page.request.prefix} level={level} />;
  const pagers = (side: 'earlier' | 'later') =>
    pagersOf(page, side).map(([text, cursor], at) => (
      <Row
        key={at}
        level={level}
        className="pager"
        onClick={() => {
          isTurning.current = true;
          turn(cursor);
        }}
      >
        {text}
      </Row>
    ));
  return (
    <>
      {failure !== undefined && (
        <Row level={level} className="note">
          Stale: {failure.error}
        </Row>
      )}
      {pagers('earlier')}
      {page.entries.map((entry, at) => {
        const isOpen = entry.kind === 'folder' && open.includes(entry.path);
        return (
          <Fragment key={`${entry.kind} ${entry.path}`}>
            <EntryRow
              ref={at === 0 ? firstRow : undefined}
              entry={entry}
              level={level}
              name={entry.path.slice(folderOf(page.request.prefix).length)}
              isOpen={isOpen}
              isSelected={entry.kind === 'key' && entry.path === selected}
              isRefresh={drawnRequest.current === request}
              onClick={() => activate(entry, level)}
            />
            {isOpen && <Folder {...props} prefix={entry.path} level={level + 1} />}
          </Fragment>
        );
      })}
      {pagers('later')}
    </>
  );
}

function pagersOf(page: Listing, side: 'earlier' | 'later'): readonly (readonly [text: string, to: Cursor])[] {
  if (page[side] === 0) return [];
  const keys = counted(page[side], 'key');
  if (side === 'later')
    return [
      [`Next page (${keys} after)`, { from: page.next }],
      ['Last page', { before: '' }],
    ];
  return [
    ['First page', firstPage],
    [`Previous page (${keys} before)`, { before: page.entries[0]?.path ?? '' }],
  ];
}

function NoKeys({ prefix, level }: Pick<FolderProps, 'prefix' | 'level'>) {
  if (prefix === '')
    return (
      <Row level={level} className="note">
        No keys yet. They appear here as they are written.
      </Row>
    );
  return (
    <>
      <Row level={level} className="note">
        No key starts with “{shortPath(prefix, 80)}”.
      </Row>
      <Row level={level} className="pager" onClick={() => navigate({ key: prefix })}>
        Look for a deleted key with this name
      </Row>
    </>
  );
}

/* ---- the rows: they are siblings in the document, and `aria-level` gives their depth ---- */

/** This many characters at the end of a long name stay visible when it does not fit. */
const tail_length = 8;

type RowProps = ComponentProps<'div'> & { readonly level: number };

function Row({ level, ...rest }: RowProps) {
  return <div role="treeitem" aria-level={level} tabIndex={-1} style={{ paddingLeft: 8 + level * 16 }} {...rest} />;
}

interface EntryProps extends RowProps {
  readonly entry: Entry;
  readonly name: string;
  readonly isOpen: boolean;
  readonly isSelected: boolean;
  /** The row's page was already on screen, so a row that appears now is a change. */
  readonly isRefresh: boolean;
}

function EntryRow({ entry, name, isOpen, isSelected, isRefresh, ...rest }: EntryProps) {
  const isFolder = entry.kind === 'folder';
  const stamp = isFolder ? entry.count : entry.modRevision;
  const [firstStamp] = useState(isRefresh ? -1 : stamp);
  const label = useRef<HTMLSpanElement>(null);
  useEffect(() => {
    if (isSelected) label.current?.scrollIntoView({ block: 'nearest' });
  }, [isSelected]);
  const shown = shortPath(name, 160) || '(the folder’s own key)';
  const characters = [...shown];
  const tail = characters.length > 3 * tail_length ? characters.splice(-tail_length).join('') : '';
  const remark = isFolder ? `, ${counted(entry.count, 'key')}` : entry.leased ? ', with a lease' : '';
  return (
    <Row
      {...rest}
      {...(isFolder ? { 'aria-expanded': isOpen } : { 'aria-selected': isSelected })}
      aria-label={shown + remark}
      title={shortPath(entry.path, 400)}
    >
      <span ref={label} className={name === '' ? 'name quiet' : 'name code'}>
        <span>{characters.join('')}</span>
        {tail}
      </span>
      {isFolder ? (
        <span className="count">{grouped(entry.count)}</span>
      ) : (
        entry.leased && <span className="step">lease</span>
      )}
      {stamp !== firstStamp && <span key={stamp} className="flash" />}
    </Row>
  );
}
