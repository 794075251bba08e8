/** The Clients view: the tables of `quoratectl top`, `usage` and `locks`. */
import { useEffect, useState } from 'react';
import type { ShownTable, ShownTables } from '../../keys/protocol.js';
import { call, type Reading, rest, updated } from '../keys/live.js';
import { ThemeButton, Title } from '../title.js';

type Command = 'top' | 'usage' | 'locks';

const REST_MS = 2_000;
/** A busy cluster is polled less often: the pause is at least this many times as long as the last call. */
const REST_FACTOR = 4;

export function ClientsPage() {
  const [prefix, setPrefix] = useState('');
  return (
    <>
      <header>
        <div className="head">
          <Title current="clients" />
          <span className="space" />
          <ThemeButton />
        </div>
      </header>
      <main className="clients">
        <Panel title="Load" command="top" />
        <Panel title="Limits" command="usage" />
        <Panel title="Locks and elections" command="locks" prefix={prefix}>
          <input
            type="search"
            aria-label="Prefix of the locks"
            placeholder="Prefix, then Enter"
            spellCheck={false}
            onKeyDown={({ key, currentTarget }) => key === 'Enter' && setPrefix(currentTarget.value)}
            onChange={({ target }) => target.value === '' && setPrefix('')}
          />
        </Panel>
      </main>
    </>
  );
}

function useTables(command: Command, prefix: string): Reading<ShownTables> {
  const [reading, setReading] = useState<Reading<ShownTables>>({});
  useEffect(() => {
    let isOver = false;
    const poll = async (): Promise<void> => {
      const sent_ms = performance.now();
      const answer = await call(command, { prefix });
      if (isOver) return;
      setReading((before) => updated(!answer.ok && answer.code === 'PermissionDenied' ? {} : before, answer));
      const rest_ms = Math.max(REST_MS, answer.ok ? REST_FACTOR * (performance.now() - sent_ms) : 0);
      await rest(rest_ms, () => isOver);
      if (!isOver) void poll();
    };
    setReading({});
    void poll();
    return () => {
      isOver = true;
    };
  }, [command, prefix]);
  return reading;
}

interface PanelProps {
  readonly title: string;
  readonly command: Command;
  readonly prefix?: string;
  readonly children?: React.ReactNode;
}

function Panel({ title, command, prefix = '', children }: PanelProps) {
  const { result, failure } = useTables(command, prefix);
  return (
    <section className="panel" aria-label={title}>
      <div className="bar">
        <h2>{title}</h2>
        <code className="hint">quoratectl {command}</code>
        <span className="space" />
        {children}
      </div>
      {failure !== undefined && (
        <p className="trouble" role="alert">
          {result !== undefined && 'These figures are stale: '}
          {failure.error}
        </p>
      )}
      {(result ?? failure) === undefined && <p className="hint">Loading…</p>}
      {result?.tables.map((table, i) => table.rows.length > 0 && <Table key={i} {...table} />)}
      {result?.notes.map((note, i) => (
        <p key={i} className="hint">
          {note}
        </p>
      ))}
    </section>
  );
}

/** Whether this is a row of `usage` whose limit is used up. */
function isAtLimit(columns: ShownTable['columns'], row: readonly string[]): boolean {
  const share = row[columns.indexOf('SHARE')] ?? '';
  return columns.includes('ALLOWED') && Number.parseInt(share.replaceAll(',', '')) >= 100;
}

function Table({ columns, rows }: ShownTable) {
  return (
    <table>
      <thead>
        <tr>
          {columns.map((column) => (
            <th key={column} scope="col">
              {column}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row, i) => (
          <tr key={i} data-full={isAtLimit(columns, row)}>
            {row.map((cell, at) => (
              <td key={at}>{cell}</td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}
