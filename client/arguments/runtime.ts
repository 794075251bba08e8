/** Refuses a runtime that is too old for the client, before a later call fails halfway through its work. */
import { QuorateError } from '../../common/api/errors.js';

/** It asks for the newest feature that the client uses, because browsers, Bun and Deno have versions of their own. */
export function checkRuntime(): void {
  if ('getOrInsert' in Map.prototype) return;
  const needed = 'Node.js 26 or newer, or a current browser, Bun or Deno';
  throw new QuorateError('FailedPrecondition', `Quorate needs ${needed}, but this runtime lacks Map.getOrInsert`);
}
