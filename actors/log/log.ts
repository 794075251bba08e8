/** The actor that writes the Raft log by group commit, then sends the messages that waited for the write. */
import type { EffectOf, Entry, Envelope } from '../../common/raft-types.js';
import type { LogStore } from '../../store/ports.js';
import { groupCommitActor } from '../shared/queues/group-commit.js';
import { deliver, post, type System } from '../shared/messages/dispatch.js';
import type { Inspected } from '../shared/messages/inspector.js';
import type { LogJob } from '../shared/messages/log.js';
import type { NodePorts } from '../shared/ports.js';
import { offerSummary } from '../shared/views/summaries.js';
import { LogSummarizer } from './log-summary.js';

type Persist = EffectOf<'persist'>;

export const logWriterActor = (ports: Pick<NodePorts, 'log' | 'clock' | 'vitals'>) =>
  groupCommitActor<LogJob, void, Inspected>((system, queue) => {
    const summarizer = new LogSummarizer(ports, system, queue);
    offerSummary(system, 'log', () => summarizer.summary());
    let endTiming = (): void => undefined;
    return {
      groupSize,
      write: (jobs) => {
        summarizer.noteWriting();
        endTiming = ports.vitals.begin('log');
        return run(ports.log, jobs);
      },
      written: (jobs) => {
        endTiming();
        summarizer.noteWritten(jobs);
        sendWhatWaited(system, jobs);
        switchIfInstalled(system, jobs[0]);
      },
      other: ({ isOn }) => summarizer.inspected(isOn),
    };
  });

/** [safety] Messages that depend on the write are sent only here, after it is durable. */
function sendWhatWaited(system: System, jobs: readonly LogJob[]): void {
  const envelopes = jobs.flatMap((job): readonly Envelope[] => (job.type === 'persist' ? job.messages : []));
  deliver(system, envelopes);
}

/** An `install` is a group of its own. */
function switchIfInstalled(system: System, job: LogJob | undefined): void {
  if (job?.type !== 'install') return;
  const { mark, stateDirectory } = job;
  post(system, 'apply', { type: 'add', items: [{ type: 'switch', mark, stateDirectory }] });
  // The old state must be flushed before the switch.
  post(system, 'state', { type: 'flushRequested' });
}

/** Neighbouring `persist` jobs are one group. Any other job is a group of its own. */
function groupSize(waiting: readonly LogJob[]): number {
  const other = waiting.findIndex((job) => job.type !== 'persist');
  return other === -1 ? waiting.length : Math.max(1, other);
}

function run(log: LogStore, group: readonly LogJob[]): Promise<void> {
  const last = group.at(-1) as LogJob;
  if (last.type === 'trimLog') return log.trim(last.lastIncluded);
  if (last.type === 'install') return log.install(last.mark, last.stateDirectory, last.cluster);
  return log.write({ hardState: last.hardState, entries: merged(group as readonly Persist[]) });
}

/** Merges the entries of several writes. A later write replaces all earlier entries from its first index on. */
function merged(writes: readonly Persist[]): readonly Entry[] {
  const single = writes[0];
  if (writes.length === 1 && single) return single.entries;
  const entries: Entry[] = [];
  for (const write of writes) {
    const first = write.entries[0];
    if (!first) continue;
    while (entries.length > 0 && (entries.at(-1)?.index ?? 0) >= first.index) entries.pop();
    for (const entry of write.entries) entries.push(entry);
  }
  return entries;
}
