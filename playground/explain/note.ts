/** A note is one thing that happened in a step, with its reason. These are the words that all notes share. */
import type {
  Configuration,
  Effect,
  EffectOf,
  Entry,
  LogPosition,
  MemberId,
  PeerMessage,
} from '../../common/raft-types.js';
import { listed, plural } from '../../common/text/amounts.js';
import type { RaftContext } from '../../machines/raft/context.js';
import { activeConfiguration } from '../../machines/raft/membership.js';
import { quorumSize } from '../../machines/raft/quorum.js';
import type { Handled } from '../player/cluster.js';
import { textOf } from '../player/format.js';

export interface Note {
  /**
   * Decides which notes of a step are shown:
   * - `routine`, such as a heartbeat: only if the step has nothing but routine notes and asides.
   * - `aside` and `plain`: unless the step has too many sentences.
   * - `key`, and `loss`, which tells of an entry that is gone: always.
   */
  readonly weight: 'routine' | 'aside' | 'plain' | 'key' | 'loss';
  /**
   * With `by`, the text continues "Member 2" in the past tense. Members with the same text share one sentence, in which
   * "its" becomes "their". A text with "it" is never shared.
   */
  readonly text: string;
  readonly by?: MemberId;
  /** Of one member's notes on a topic, only the last is shown. */
  readonly topic?: 'votes' | 'commit';
}

const idsText = (ids: readonly MemberId[]): string => listed(ids.map(String));

/** "member 2", or "members 2 and 3". */
export const membersText = (ids: readonly MemberId[]): string => `${plural(ids.length, 'member')} ${idsText(ids)}`;

export const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

export const positionText = ({ index, term }: LogPosition): string => `entry ${index} of term ${term}`;

/** An entry's content in one word. */
export function entryLabel(entry: Entry): string {
  if (entry.kind === 'command') return textOf(entry.data);
  return entry.kind === 'empty' ? 'empty' : 'members';
}

export const entryText = (entry: Entry): string => `${entry.index} (${entryLabel(entry)})`;

/** "entry 3 (v1)", or "entries 3 (v1) and 4 (empty)". */
export function entriesText(entries: readonly Entry[]): string {
  if (entries.length > 3) return `entries ${entries[0]?.index} to ${entries.at(-1)?.index}`;
  return `${plural(entries.length, 'entry', 'entries')} ${listed(entries.map(entryText))}`;
}

export function configurationText({ voters, learners }: Configuration): string {
  const voting = `the voters are ${idsText(voters.map(({ id }) => id))}`;
  if (learners.length === 0) return voting;
  return `${voting}, with ${membersText(learners.map(({ id }) => id))} as a learner`;
}

export const voterIds = (context: RaftContext): readonly MemberId[] =>
  activeConfiguration(context).voters.map(({ id }) => id);

/** "2 of 3". */
export function quorumText(context: RaftContext): string {
  const voters = voterIds(context).length;
  return `${quorumSize(voters)} of ${voters}`;
}

export const effectsOf = <T extends Effect['type']>({ effects }: Handled, type: T): readonly EffectOf<T>[] =>
  effects.filter((effect): effect is EffectOf<T> => effect.type === type);

/** The messages that the member has sent, at once or after a write to its disk. */
export const messagesOf = ({ effects }: Handled) =>
  effects.flatMap((effect) => ('messages' in effect ? effect.messages : [])).map(({ message }) => message);

export const hasSent = (handled: Handled, type: PeerMessage['type']): boolean =>
  messagesOf(handled).some((message) => message.type === type);
