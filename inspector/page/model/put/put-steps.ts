/** The steps of a put in words, for readers who do not know Raft. */
import { counted, listed, plural } from '../../../../common/text/amounts.js';
import type { PutDone } from '../../../feed.js';
import type { PutTrace } from './put-trace.js';

export interface PutStep {
  readonly name: string;
  readonly text: string;
  /** The time since the leader proposed the put. Null if it was not reported. */
  readonly after_ms: number | null;
}

/** The majority of this many voters. */
const majorityOf = (voters: number): number => Math.floor(voters / 2) + 1;

/** The first quorum of voters that had the entry on disk. */
export function majorityIn({ kept }: PutTrace, voters: readonly string[]): PutTrace['kept'] {
  return kept.filter(({ member }) => voters.includes(member)).slice(0, majorityOf(voters.length));
}

/** `trace` is undefined where the leader was too busy to report this put. */
export function stepsOfPut(put: PutDone, trace: PutTrace | undefined, voters: readonly string[]): readonly PutStep[] {
  const leader = trace?.leader ?? 'the leader';
  const others = trace === undefined || trace.sent.length === 0 ? [] : trace.sent.map(({ member }) => member);
  const enough = trace === undefined ? [] : majorityIn(trace, voters);
  const since = (at_ms: number | null | undefined): number | null =>
    at_ms === null || at_ms === undefined || trace?.proposed_ms == null ? null : Math.max(0, at_ms - trace.proposed_ms);
  return [
    {
      name: 'Proposal',
      text:
        `The put went to ${leader}. Only the leader accepts writes, so every member sees them in the same ` +
        `order. This one is log entry ${put.index}.`,
      after_ms: since(trace?.proposed_ms),
    },
    {
      name: 'Append',
      text:
        voters.length === 1
          ? `${leader} writes the entry to its log on disk. There are no other voters.`
          : `${leader} sends the entry to ${listed(others) || 'the followers'} while writing it to its own disk.`,
      after_ms: since(trace?.sent[0]?.at_ms),
    },
    {
      name: 'Acknowledgement',
      text: acknowledgedText(
        enough.map(({ member }) => member),
        voters.length,
      ),
      after_ms: since(enough.at(-1)?.at_ms),
    },
    {
      name: 'Commit',
      text: 'The entry is committed. It now survives a crash, because any future leader will have it.',
      after_ms: null,
    },
    {
      name: 'Apply',
      text: `${leader} applies the entry: ${put.key} has its new value at revision ${put.revision}.`,
      after_ms: since(trace?.applied_ms),
    },
    {
      name: 'Response',
      text: `${leader} responds to the client, ${put.took_ms.toFixed(1)} ms after the put was sent.`,
      after_ms: null,
    },
  ];
}

function acknowledgedText(members: readonly string[], voters: number): string {
  const needed = majorityOf(voters);
  const quorum = `${needed} of ${counted(voters, 'member')} ${plural(needed, 'has', 'have')}`;
  if (members.length < needed) return `${quorum} the entry on disk, which is a quorum.`;
  const has = plural(members.length, 'has', 'have');
  const majority = `${needed} of ${voters}, a quorum, so the leader need not wait for the rest`;
  return `${listed(members)} ${has} the entry on disk. That is ${majority}.`;
}
