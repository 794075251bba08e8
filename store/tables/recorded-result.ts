/**
 * A command's result as it is recorded, to answer a retry whose first response was lost. A plain put is stored as
 * its revision and anything else is packed. A result that is too large keeps only its revision, marked truncated.
 */
import { type Gist, gistOf } from '../../common/api/gist.js';
import { commandOf, type CommandResult } from '../../common/operations/commands.js';
import { shortName } from '../../common/operations/operation.js';
import { Slab } from '../../common/base/slab.js';
import { pack, unpack } from '../../common/formats/codec.js';
import { limits } from '../../common/limits.js';
import type { Revision } from '../../common/raft-types.js';

export type RecordedResult = number | Uint8Array;

/** Records get their own slab. They outlive the log's commands, and would keep a shared slab alive. */
const slab = new Slab();

/** [safety] The packer keeps field names and their order, so both are replicated state, like the bound on the size. */
export function recordResult(result: CommandResult): RecordedResult {
  if (result.type === 'put' && result.body.prev_kv === null && result.body.lease === 0n) return result.body.revision;
  if (result.type === 'error') return pack(result, slab);
  if (result.type === 'truncated' || isTooLarge(result)) {
    return pack({ type: 'truncated', revision: ('body' in result ? result.body : result).revision }, slab);
  }
  const { type, body } = result;
  const format = commandOf(type).result;
  // V8 builds a literal with a computed name in its runtime, which is slow.
  const stored: Record<string, unknown> = { type };
  stored[shortName(type)] = format?.toPlain(body) ?? body;
  return pack(stored, slab);
}

const isTooLarge = (result: CommandResult): boolean =>
  'body' in result && (commandOf(result.type).result?.weightOf(result.body) ?? 0) > limits.outcome_bytes_max;

/** The gist of a result that is recorded without it. */
export function unrecordedGist(result: CommandResult): Gist | undefined {
  if (result.type === 'truncated') return gistOf(result);
  return 'body' in result && isTooLarge(result) ? gistOf(result.body) : undefined;
}

export function readResult(recorded: RecordedResult): CommandResult {
  if (typeof recorded === 'number')
    return { type: 'put', body: { revision: recorded as Revision, prev_kv: null, lease: 0n } };
  const stored = revive(unpack(recorded), '') as Record<string, unknown> & Pick<CommandResult, 'type'>;
  const { type } = stored;
  return (type === 'error' || type === 'truncated' ? stored : { type, body: stored[shortName(type)] }) as CommandResult;
}

export const truncated = (result: CommandResult): CommandResult =>
  'body' in result ? { type: 'truncated', revision: result.body.revision, ...gistOf(result.body) } : result;

/** Numbers above 2^32 are unpacked as bigint. This converts them back, except for lease ids. */
function revive(value: unknown, field: string): unknown {
  if (typeof value === 'bigint') return field === 'lease' || field === 'id' ? value : Number(value);
  if (Array.isArray(value)) return value.map((item) => revive(item, field));
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, revive(item, name)]));
}
