/** A key's changes since the last compaction, a page at a time, each with its difference. */
import { useMemo, useRef, useState } from 'react';
import { sizeText } from '../../../common/text/amounts.js';
import type { Change, KeyFacts } from '../../keys/protocol.js';
import { ActionButton } from '../action-button.js';
import { useRead } from './live.js';
import { ValueView } from './value-view.js';
import { Choice, Difference, Problem, Visible } from './widgets.js';
import { momentText, parseMoment } from '../../../common/text/moments.js';

interface Props {
  readonly path: string;
  readonly facts: KeyFacts;
  /** Undefined if keys are read-only, or while there is a draft. `newest` is the newest revision that is listed. */
  readonly putBack: ((revision: number, newest: number) => void) | undefined;
}

export function History(props: Props) {
  const { path, facts } = props;
  /** The start revisions of the older pages that the user has turned to. The last one is on screen. */
  const [starts, setStarts] = useState<readonly number[]>([]);
  const [opened, setOpened] = useState<{ readonly change: Change; readonly previous: number } | null>(null);
  const [upTo, setUpTo] = useState<UpTo>({ revision: 0 });
  const heading = useRef<HTMLHeadingElement>(null);
  // A missing key may be created and deleted between two polls, so any new revision counts.
  const changed = facts.modRevision || facts.revision;
  // A compaction is no revision, and the facts lack it while there is no leader.
  const compacted = useRef(0);
  compacted.current = Math.max(compacted.current, facts.compactRevision);
  const request = { key: path, ...upTo, revision: starts.at(-1) ?? upTo.revision };
  const { result: page, failure } = useRead('history', request, changed + compacted.current);
  const { changes = [], older = 0, compactRevision = 0 } = page ?? {};
  const rows = changes.map((change, at) => ({ change, previous: changes[at + 1]?.revision ?? older }));
  // Keep the opened change visible when newer changes push it off the page.
  const isKept =
    opened !== null && opened.change.revision >= compactRevision && opened.change.revision <= facts.revision;
  if (isKept && !changes.some(({ revision }) => revision === opened.change.revision)) rows.push(opened);
  const turn = (to: readonly number[]): void => {
    setStarts(to);
    setOpened(null);
    heading.current?.focus();
  };
  const jump = (to: UpTo): void => {
    setUpTo(to);
    turn([]);
  };
  return (
    <section className="stack" aria-label="History">
      <h3 ref={heading} tabIndex={-1}>
        History
      </h3>
      <UpToField time={page?.request.time} revision={failure ? undefined : page?.revisionThen} jump={jump} />
      <Problem text={failure && `Cannot read the history: ${failure.error}`} />
      <ol className="changes">
        {rows.map((row) => {
          const { revision } = row.change;
          const isOpen = revision === opened?.change.revision;
          return (
            <li key={revision}>
              <button type="button" aria-expanded={isOpen} onClick={() => setOpened(isOpen ? null : row)}>
                <Summary {...row.change} isCurrent={revision === facts.modRevision} />
              </button>
              {isOpen && <OpenedChange {...props} {...row} newest={changes[0]?.revision ?? 0} />}
            </li>
          );
        })}
      </ol>
      <div className="bar hint">
        {starts.length > 0 && (
          <button type="button" className="small" onClick={() => turn(starts.slice(0, -1))}>
            Newer changes
          </button>
        )}
        {older > 0 && (
          <button type="button" className="small" onClick={() => turn([...starts, older])}>
            Older changes
          </button>
        )}
        {page !== undefined && changes.length === 0 && 'This key has no recorded changes. '}
        {older === 0 &&
          compactRevision > 0 &&
          `The store was compacted at revision ${compactRevision}: earlier history is gone.`}
      </div>
    </section>
  );
}

function Summary({ revision, what, value, stamp, isCurrent }: Change & { readonly isCurrent: boolean }) {
  return (
    <>
      <b>Revision {revision}</b> <span className={value === null ? 'refused' : undefined}>{what}</span>{' '}
      <span className="preview code">
        <Visible text={value?.preview ?? ''} />
      </span>{' '}
      {isCurrent && <span className="step">current</span>}{' '}
      {value !== null && <span className="count">{sizeText(value.bytes)}</span>}
      {stamp !== undefined && (
        <span className="stamp hint">
          <Visible text={stamp} />
        </span>
      )}
    </>
  );
}

interface UpTo {
  readonly revision: number;
  readonly time?: string;
}

interface UpToProps {
  readonly time: string | undefined;
  readonly revision: number | undefined;
  readonly jump: (to: UpTo) => void;
}

/** The time is parsed here and not on the server, so that a time without a zone is in the browser's zone. */
function UpToField({ time, revision, jump }: UpToProps) {
  const [problem, setProblem] = useState<string>();
  const submit = (text: string): void => {
    try {
      jump(
        /^\d*$/.test(text)
          ? { revision: Number(text) }
          : { revision: 0, time: momentText(parseMoment(text, Date.now())) },
      );
      setProblem(undefined);
    } catch (error) {
      setProblem((error as Error).message);
    }
  };
  return (
    <>
      <input
        type="text"
        aria-label="Up to a revision or time"
        placeholder="Up to a revision or time, such as 14:05 or 2h ago"
        onKeyDown={({ key, currentTarget }) => key === 'Enter' && submit(currentTarget.value.trim())}
      />
      <Problem text={problem} />
      {time !== undefined && revision !== undefined && (
        <p className="hint">
          At {time} the store was at revision {revision}.
        </p>
      )}
    </>
  );
}

const comparisons = { previous: 'What changed', now: 'Since then', whole: 'Value then' };

/** `previous` is 0 for the oldest change that is kept. */
function OpenedChange({
  path,
  facts,
  putBack,
  change,
  previous,
  newest,
}: Props & { readonly change: Change; readonly previous: number; readonly newest: number }) {
  const { revision, value, what } = change;
  const isCurrent = revision === facts.modRevision;
  const isRestorable = value !== null && !isCurrent && !change.isLock && facts.lock === null;
  const possible = {
    previous: previous > 0 && what !== 'created',
    now: facts.modRevision > 0 && !isCurrent,
    whole: value !== null,
  };
  const [wanted, choose] = useState<keyof typeof comparisons>('previous');
  const chosen = possible[wanted] ? wanted : 'whole';
  const range = chosen === 'now' ? { from: revision, to: facts.modRevision } : { from: previous, to: revision };
  return (
    <div className="stack">
      <div className="bar">
        <Choice
          label="Compare"
          options={comparisons}
          chosen={chosen}
          choose={choose}
          isPossible={(name) => possible[name]}
        />
        <span className="space" />
        {putBack !== undefined && isRestorable && (
          <ActionButton className="small" onClick={() => putBack(revision, newest)}>
            Restore this revision
          </ActionButton>
        )}
      </div>
      {possible[chosen] &&
        (chosen === 'whole' ? (
          <ValueThen path={path} revision={revision} />
        ) : (
          <Difference key={chosen} path={path} {...range} />
        ))}
    </div>
  );
}

function ValueThen({ path, revision }: { readonly path: string; readonly revision: number }) {
  const { result, failure } = useRead('oldValue', { key: path, revision }, 0);
  const bytes = useMemo(() => result && Uint8Array.fromBase64(result.value), [result]);
  return bytes === undefined ? <Problem text={failure?.error} /> : <ValueView path={path} bytes={bytes} />;
}
