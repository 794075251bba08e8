/** The tasks and the workflow of a prefix: how many are in each state, what has failed and why, and what is overdue. */
import { useState } from 'react';
import { grouped } from '../../../common/text/amounts.js';
import type { FailedWork, ShownWork } from '../../keys/protocol.js';
import { Confirm } from '../keys/confirm.js';
import { Edits, type OpenEdit, useEdit } from '../keys/edits.js';
import { call } from '../keys/live.js';
import { ActionButton } from '../action-button.js';
import { linkTo } from '../route.js';
import { Notes, Panel, PrefixField, Table, TableHead, Trouble, usePoll } from './panel.js';

interface Retry extends FailedWork, Pick<ShownWork, 'kind' | 'prefix'> {
  readonly skipsEvent: boolean;
}

/** By the prefix as it was typed. */
const retries = new Edits<Retry>();

/** The search for prefixes takes many reads. */
const SEARCH_REST_MS = 30_000;

export function WorkPanel() {
  const [prefix, setPrefix] = useState('');
  const found = usePoll('workPrefixes', {}, 0, () => SEARCH_REST_MS);
  const field = <PrefixField label="Prefix of the tasks or the workflow" prefix={prefix} setPrefix={setPrefix} />;
  return (
    <Panel title="Tasks and workflows" command="tasks, workflows" field={field}>
      {found.result !== undefined && found.result.length > 0 && (
        <p className="bar" role="group" aria-label="Prefixes found">
          {found.result.map((each) => (
            <button key={each} type="button" aria-pressed={each === prefix} onClick={() => setPrefix(each)}>
              {each}
            </button>
          ))}
        </p>
      )}
      {prefix !== '' ? (
        <Work key={prefix} typed={prefix} />
      ) : found.result === undefined ? (
        <Trouble {...found} />
      ) : (
        <p className="hint">Choose or type the prefix of a task scheduler, or the name of a workflow.</p>
      )}
    </Panel>
  );
}

function Work({ typed }: { readonly typed: string }) {
  const edit = useEdit(retries, typed);
  const reading = usePoll('work', { prefix: typed }, edit.phase, ({ isReading }) => (isReading ? 0 : undefined));
  const { work = [], isReading = false, editable = false } = reading.result ?? {};
  const retry = editable ? (plan: Retry) => retries.open(typed, plan) : undefined;
  return (
    <>
      <Trouble {...reading} />
      {isReading && <p className="hint">Reading the records…</p>}
      {reading.result !== undefined && !isReading && work.length === 0 && (
        <p className="hint">There are no tasks and no instances of a workflow below “{typed}”.</p>
      )}
      <p className="written" role="status">
        {edit.phase === 'closed' && edit.notice}
      </p>
      {work.map((each) => (
        <Summary key={each.kind} work={each} retry={retry} />
      ))}
      {edit.phase !== 'closed' && <RetryQuestion typed={typed} edit={edit} />}
    </>
  );
}

interface SummaryProps {
  readonly work: ShownWork;
  /** Undefined if keys are read-only. */
  readonly retry: ((plan: Retry) => void) | undefined;
}

function Summary({ work: { kind, prefix, counts, failedColumns, failed, overdue, notes }, retry }: SummaryProps) {
  const title = `${kind === 'tasks' ? 'Tasks' : 'Instances'} of ${prefix}`;
  return (
    <section aria-label={title}>
      <h3>{title}</h3>
      <dl className="counts">
        {counts.map(([state, count]) => (
          <div key={state} className={kind === 'tasks' && state === 'Failed' && count > 0 ? 'trouble' : undefined}>
            <dt>{state}</dt>
            <dd>{grouped(count)}</dd>
          </div>
        ))}
      </dl>
      <Notes notes={notes} />
      <Table {...overdue} />
      {failed.length > 0 && (
        <table>
          <TableHead columns={retry === undefined ? failedColumns : [...failedColumns, '']} />
          <tbody>
            {failed.map((row) => (
              <tr key={row.key}>
                {row.cells.map((cell, at) => (
                  <td key={at}>{at === 0 ? <a href={linkTo({ prefix: '', key: row.key })}>{cell}</a> : cell}</td>
                ))}
                {retry !== undefined && (
                  <td>
                    <ActionButton
                      className="small"
                      aria-label={`Retry ${row.cells[0]}`}
                      onClick={() => retry({ ...row, kind, prefix, skipsEvent: false })}
                    >
                      Retry…
                    </ActionButton>
                  </td>
                )}
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {failed.length > 0 && retry === undefined && (
        <p className="hint">
          To retry here, start <code>quorate inspect --keys edit</code>.
        </p>
      )}
    </section>
  );
}

function RetryQuestion({ typed, edit }: { readonly typed: string; readonly edit: OpenEdit<Retry> }) {
  const { kind, prefix, name, seen, skipsEvent, cells } = edit.plan;
  const write = () => call('retry', { kind, prefix, name, seen, skipsEvent });
  return (
    <Confirm
      title={kind === 'tasks' ? 'Retry this task?' : 'Retry this instance?'}
      edit={edit}
      action="Retry"
      done="retried"
      write={() => void retries.send(typed, write, () => `Retried ${cells[0]}.`)}
      close={() => retries.close(typed)}
    >
      <code>{cells[0]}</code>
      <p>{cells.at(-1)}</p>
      {kind === 'tasks' ? (
        <p className="hint">A worker runs it again. It gets one more attempt if it has none left.</p>
      ) : (
        <label>
          <input
            type="checkbox"
            checked={skipsEvent}
            disabled={edit.phase === 'sending'}
            onChange={({ target }) => retries.change(typed, { skipsEvent: target.checked })}
          />{' '}
          Drop the event that has failed, instead of applying it again
        </label>
      )}
    </Confirm>
  );
}
