/** The log's panel: the last entries in every member's log, and the size and sync time of the last batches. */
import type { BatchSummary, EntrySummary, LogSummary } from '../../../common/api/actor-summaries.js';
import { counted, grouped } from '../../../common/text/amounts.js';
import { roundTripText } from '../../../common/text/durations.js';
import { statusOf } from '../model/member-status.js';
import type { Member } from '../model/member.js';
import { hasLeft } from '../model/membership.js';
import { slow_sync_ms, syncTimeOf } from './problems.js';
import { summariesOf } from './status.js';
import { Idle, Name, type PanelProps } from './widgets.js';

export function LogPanel({ view, member, actor, log }: PanelProps & { readonly log: LogSummary }) {
  const members = [...view.members.values()]
    .filter(({ name }) => name === member.name || !hasLeft(view.membership, name))
    .sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  const cell = ({ name }: Member) => ({
    className: 'of-member',
    'data-own': name === member.name,
    'data-silent': statusOf(name, view.members, view.ages_ms.get(name)).kind === 'silent',
  });
  return (
    <>
      <table className="rows logs">
        <thead>
          <tr>
            <th className="number">index</th>
            <th className="number">term</th>
            <th className="wide">kind</th>
            {members.map((each) => (
              <th key={each.name} {...cell(each)}>
                {each.name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {log.entries.map((entry) => (
            <tr key={entry.index}>
              <td className="number">{grouped(entry.index)}</td>
              <td className="number">{entry.term}</td>
              <td className="wide">
                <b>{entry.kind}</b> <Name text={entry.subject} />
              </td>
              {members.map((each) => (
                <td key={each.name} {...cell(each)}>
                  <Stage stage={stageOf(each, entry)} />
                </td>
              ))}
            </tr>
          ))}
        </tbody>
        <tfoot>
          {marks.map(({ label, of }) => (
            <tr key={label}>
              <th colSpan={3} scope="row">
                {label}
              </th>
              {members.map((each) => (
                <td key={each.name} {...cell(each)}>
                  {of(each)}
                </td>
              ))}
            </tr>
          ))}
        </tfoot>
      </table>
      {log.batches.length === 0 ? (
        <Idle actor={actor}>Nothing was written since you began to look.</Idle>
      ) : (
        <Batches batches={log.batches} />
      )}
    </>
  );
}

const indexText = (index: number | undefined): string => (index === undefined ? '?' : grouped(index));

const marks: readonly { readonly label: string; readonly of: (member: Member) => React.ReactNode }[] = [
  { label: 'synced: on its disk', of: (member) => indexText(summariesOf(member).log?.synced) },
  { label: 'committed: on a quorum’s disks', of: ({ summary }) => indexText(summary?.commit) },
  { label: 'applied: in its store', of: ({ summary }) => indexText(summary?.applied) },
  { label: 'time per sync', of: (member) => <SyncTime member={member} /> },
];

function SyncTime({ member }: { readonly member: Member }) {
  const { log } = summariesOf(member);
  const sync_ms = log === undefined ? 0 : syncTimeOf(log, member.at_ms);
  return <span data-troubled={sync_ms >= slow_sync_ms}>{sync_ms === 0 ? '–' : roundTripText(sync_ms)}</span>;
}

type StageName = 'missing' | 'differs' | 'unsynced' | 'synced' | 'committed' | 'applied';

/** The stage that the entry has reached at the member, as of its last report. */
function stageOf(member: Member, { index, term }: EntrySummary): StageName {
  const { summary } = member;
  const { log } = summariesOf(member);
  if (summary === null || index > summary.last) return 'missing';
  if (log?.entries.some((own) => own.index === index && own.term !== term)) return 'differs';
  if (index <= summary.applied) return 'applied';
  // The others may commit an entry before this member has synced it.
  if (log !== undefined && index > log.synced) return 'unsynced';
  return index <= summary.commit ? 'committed' : 'synced';
}

function Stage({ stage }: { readonly stage: StageName }) {
  return (
    <span className="stage" data-stage={stage} title={stage}>
      {stage}
    </span>
  );
}

/** The minimum height of the scale, so that a fast disk's jitter looks small. */
const scale_ms_min = 10;

function Batches({ batches }: { readonly batches: readonly BatchSummary[] }) {
  const longest_ms = Math.max(...batches.map(({ sync_ms }) => sync_ms));
  const last = batches.at(-1) as BatchSummary;
  return (
    <figure className="batches">
      <figcaption>
        <b>Last batch: {batchText(last)}</b>
        <span className="hint">Each bar is a sync, with its entries below. Longest: {roundTripText(longest_ms)}</span>
      </figcaption>
      <ol>
        {batches.map((batch, position) => (
          <li key={position} title={batchText(batch)} data-troubled={batch.sync_ms >= slow_sync_ms}>
            <span style={{ height: `${(100 * batch.sync_ms) / Math.max(longest_ms, scale_ms_min)}%` }} />
            <small>{batch.entries}</small>
          </li>
        ))}
      </ol>
    </figure>
  );
}

const batchText = ({ entries, sync_ms }: BatchSummary): string =>
  `${entries === 0 ? 'no entries' : counted(entries, 'entry', 'entries')} in ${roundTripText(sync_ms)}`;
