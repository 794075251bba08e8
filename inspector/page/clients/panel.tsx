/** What the panels of the Clients view share: polling, a frame, a field for a prefix, and tables. */
import { Fragment, type ReactNode, useEffect, useRef, useState } from 'react';
import type { CallName, RequestOf, ResultOf, ShownTable } from '../../keys/protocol.js';
import { call, type Reading, rest, updated } from '../keys/live.js';

const REST_MS = 2_000;
/** A busy cluster is polled less often: the pause is at least this many times as long as the last call. */
const REST_FACTOR = 4;

/** Polls at once when `version` changes. `restAfter` gives a result's own pause. */
export function usePoll<Name extends CallName>(
  name: Name,
  request: RequestOf<Name>,
  version: unknown = 0,
  restAfter?: (result: ResultOf<Name>) => number | undefined,
): Reading<ResultOf<Name>> {
  const [reading, setReading] = useState<Reading<ResultOf<Name>>>({});
  const wanted = JSON.stringify([name, request]);
  const shown = useRef(wanted);
  useEffect(() => {
    let isOver = false;
    const poll = async (): Promise<void> => {
      const sent_ms = performance.now();
      const answer = await call(name, request);
      if (isOver) return;
      setReading((before) => updated(!answer.ok && answer.code === 'PermissionDenied' ? {} : before, answer));
      const usual_ms = Math.max(REST_MS, REST_FACTOR * (performance.now() - sent_ms));
      await rest(answer.ok ? (restAfter?.(answer.result) ?? usual_ms) : REST_MS, () => isOver);
      if (!isOver) void poll();
    };
    if (shown.current !== wanted) setReading({});
    shown.current = wanted;
    void poll();
    return () => {
      isOver = true;
    };
  }, [wanted, version]);
  return reading;
}

interface PanelProps {
  readonly title: string;
  readonly command: string;
  readonly field?: ReactNode;
  readonly children: ReactNode;
}

export const Panel = ({ title, command, field, children }: PanelProps) => (
  <section className="panel" aria-label={title}>
    <div className="bar">
      <h2>{title}</h2>
      <code className="hint">quoratectl {command}</code>
      <span className="space" />
      {field}
    </div>
    {children}
  </section>
);

/** Why a reading is missing or stale. */
export function Trouble({ result, failure }: Reading<unknown>) {
  if (failure === undefined) return result === undefined && <p className="hint">Loading…</p>;
  return (
    <p className="trouble" role="alert">
      {result !== undefined && 'These figures are stale: '}
      {failure.error}
    </p>
  );
}

export const Notes = ({ notes }: { readonly notes: readonly string[] }) =>
  notes.map((note) => (
    <p key={note} className="hint">
      {note}
    </p>
  ));

interface FieldProps {
  readonly label: string;
  readonly prefix: string;
  readonly setPrefix: (prefix: string) => void;
}

export function PrefixField({ label, prefix, setPrefix }: FieldProps) {
  const [text, setText] = useState(prefix);
  useEffect(() => setText(prefix), [prefix]);
  return (
    <input
      type="search"
      aria-label={label}
      placeholder="Prefix, then Enter"
      spellCheck={false}
      value={text}
      onKeyDown={({ key }) => key === 'Enter' && setPrefix(text)}
      onChange={({ target }) => {
        setText(target.value);
        if (target.value === '') setPrefix('');
      }}
    />
  );
}

/** Whether this is a row of `usage` whose limit is used up. */
function isAtLimit(columns: ShownTable['columns'], row: readonly string[]): boolean {
  const share = row[columns.indexOf('SHARE')] ?? '';
  return columns.includes('ALLOWED') && Number.parseInt(share.replaceAll(',', '')) >= 100;
}

export const TableHead = ({ columns }: Pick<ShownTable, 'columns'>) => (
  <thead>
    <tr>
      {columns.map((column) => (
        <th key={column} scope="col">
          {column}
        </th>
      ))}
    </tr>
  </thead>
);

/** Renders nothing without rows. */
export const Table = ({ columns, rows, details }: ShownTable) =>
  rows.length > 0 && (
    <table>
      <TableHead columns={columns} />
      <tbody>
        {rows.map((row, i) => (
          <Fragment key={i}>
            <tr data-full={isAtLimit(columns, row)}>
              {row.map((cell, at) => (
                <td key={at}>{cell}</td>
              ))}
            </tr>
            {details?.[i]?.map((line, at) => (
              <tr key={at} className="detail">
                <td colSpan={columns.length}>{line}</td>
              </tr>
            ))}
          </Fragment>
        ))}
      </tbody>
    </table>
  );
