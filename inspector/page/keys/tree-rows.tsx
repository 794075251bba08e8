/** The rows of the key tree. They are siblings in the document, and `aria-level` gives their depth. */
import { type ComponentProps, useEffect, useRef, useState } from 'react';
import { counted, grouped } from '../../../common/text/amounts.js';
import type { Entry } from '../../keys/protocol.js';
import { shortPath } from '../model/key-paths.js';

/** This many characters at the end of a long name stay visible when it does not fit. */
const tail_length = 8;

type RowProps = ComponentProps<'div'> & { readonly level: number };

export function Row({ level, ...rest }: RowProps) {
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

export function EntryRow({ entry, name, isOpen, isSelected, isRefresh, ...rest }: EntryProps) {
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
