/** The apply actor's panel: how far entries are committed, applied and flushed, and the last commands. */
import type { AppliedSummary, ApplySummary } from '../../../common/api/actor-summaries.js';
import { counted, grouped, sizeText } from '../../../common/text/amounts.js';
import { Figures, Idle, Name, type PanelProps } from './widgets.js';

export function ApplyPanel({ member, actor, apply }: PanelProps & { readonly apply: ApplySummary }) {
  const { commit = 0, applied = 0 } = member.summary ?? {};
  const backlog = Math.max(0, commit - applied);
  const unflushed = `${grouped(Math.max(0, applied - apply.flushed))} to go, ${sizeText(apply.unflushed_bytes)}`;
  return (
    <>
      <Figures
        figures={[
          { label: 'committed', value: grouped(commit), note: 'on a quorum’s disks' },
          { label: 'backlog', value: grouped(backlog), note: 'not applied yet', isBad: apply.awaits_flush },
          { label: 'applied', value: grouped(applied), note: 'in memory' },
          { label: 'flushed', value: grouped(apply.flushed), note: applied > apply.flushed ? unflushed : 'in RocksDB' },
        ]}
      />
      {apply.commands.length === 0 ? (
        <Idle actor={actor}>Nothing was applied since you began to look.</Idle>
      ) : (
        <Commands commands={apply.commands} />
      )}
    </>
  );
}

function Commands({ commands }: { readonly commands: readonly AppliedSummary[] }) {
  return (
    <table className="rows">
      <caption>The last commands</caption>
      <thead>
        <tr>
          <th className="number">index</th>
          <th className="wide">command</th>
          <th>effect</th>
          <th className="number">revision</th>
        </tr>
      </thead>
      <tbody>
        {commands.map(({ index, kind, subject, events, error, revision }) => (
          <tr key={index}>
            <td className="number">{grouped(index)}</td>
            <td className="wide">
              <b>{kind}</b> <Name text={subject} />
            </td>
            <td className={error === '' ? 'quiet' : 'refused'}>
              {error || `changed ${events === 0 ? 'no key' : counted(events, 'key')}`}
            </td>
            <td className={events === 0 ? 'number quiet' : 'number'}>{grouped(revision)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
