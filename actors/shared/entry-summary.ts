/** Describes a log entry for the inspection feed: its kind, and the key or lease that it is about. */
import type { EntrySummary } from '../../common/api/actor-summaries.js';
import { hex16 } from '../../common/base/bytes.js';
import { decodeCommand, DecodeError } from '../../common/formats/codec.js';
import type { CommandBody } from '../../common/operations/commands.js';
import type { Entry } from '../../common/raft-types.js';
import { counted } from '../../common/text/amounts.js';
import { shownBytes } from '../../common/text/escaping.js';

const KEY_CHARACTERS_MAX = 80;
const BYTES_PER_CHARACTER_MAX = 4;

/** A key as printable text. Only the beginning of a long key is read. */
export const keySummary = (key: Uint8Array): string =>
  shownBytes(key.subarray(0, beginningOf(key)), KEY_CHARACTERS_MAX);

/** A length that holds more characters than are shown, and does not end inside a character of UTF-8. */
function beginningOf(key: Uint8Array): number {
  const least = (KEY_CHARACTERS_MAX + 1) * BYTES_PER_CHARACTER_MAX;
  const isInsideCharacter = (at: number): boolean => ((key[at] ?? 0) & 0xc0) === 0x80;
  let end = least;
  while (end < least + BYTES_PER_CHARACTER_MAX && isInsideCharacter(end)) end++;
  return end;
}

/** An idle log shows the same entries in every frame, so each is decoded only once. */
const described = new WeakMap<Entry, EntrySummary>();

export function entrySummary(entry: Entry): EntrySummary {
  return described.getOrInsertComputed(entry, () => ({ index: entry.index, term: entry.term, ...contentOf(entry) }));
}

type Content = Pick<EntrySummary, 'kind' | 'subject'>;

function contentOf(entry: Entry): Content {
  if (entry.kind === 'empty') return { kind: 'no-op', subject: '' };
  if (entry.kind === 'configuration') {
    return { kind: 'configuration', subject: counted(entry.configuration.voters.length, 'voter') };
  }
  try {
    const { operation } = decodeCommand(entry.data);
    const isExpiry = operation.type === 'lease.revoke' && operation.expired;
    return { kind: isExpiry ? 'lease.expire' : operation.type, subject: subjectOf(operation) };
  } catch (error) {
    // A newer leader may have logged a command that this member cannot read.
    if (error instanceof DecodeError) return { kind: 'command', subject: '' };
    throw error;
  }
}

/** [safety] Names no value, and nothing of a command that changes users or roles. */
function subjectOf(command: CommandBody): string {
  if (command.type === 'put') return keySummary(command.put.key);
  if (command.type === 'delete') return keySummary(command.delete.key);
  if (command.type === 'lease.grant' || command.type === 'lease.revoke') return hex16(command.id);
  if (command.type === 'lease.checkpoint') return counted(command.leases.length, 'lease');
  if (command.type === 'compact') return `revision ${command.revision}`;
  const compared = command.type === 'txn' ? command.txn.compare[0] : undefined;
  return compared === undefined ? '' : keySummary(compared.key);
}
