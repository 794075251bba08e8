/**
 * Decides whether the leader refuses a write for its size, and what it then logs. A refusal is logged if the write has
 * a request id: it may be a retry of an applied write, or another attempt may be in flight.
 */
import { type ErrorName, isError, type QuorateError } from '../../../common/api/errors.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { deletesRange, isKeyOperation } from '../../../common/api/transactions.js';
import { deny } from '../../../common/auth/rights.js';
import { after, type Eventually } from '../../../common/base/eventually.js';
import { encodeCommand } from '../../../common/formats/codec.js';
import { limits } from '../../../common/limits.js';
import { type Command, type CommandBody, commandOf } from '../../../common/operations/commands.js';
import type { AppliedEntry } from '../../../store/ports.js';
import type { PendingRequest } from '../../../transport/ports/client-api.js';
import { hasCurrentRights } from './permissions.js';
import type { RequestsState } from '../state.js';

/** A refused write of more bytes than this is logged without its operation. */
const SMALL_BYTES = 1024;

/** What is logged in place of a large operation. Every released member applies it as it does any refused command. */
const STAND_IN: CommandBody = { type: 'txn', txn: { compare: [], success: [], failure: [] } };

export interface Decision {
  /** The error to log, or null. [safety] Every released member knows the names that are used here. */
  readonly refused: ErrorName | null;
  /** The same error with details, for the client. */
  readonly detailed?: QuorateError;
  /** To be called once the write is applied, or cannot be any more. */
  readonly release?: () => void;
}

/** Checks what applying would cost, and the limits of memory, prefixes and leases. */
export function checkLimits(state: RequestsState, pending: PendingRequest, operation: CommandBody): Decision {
  const { ports, settings, memberState } = state;
  const tooCostly = ports.kv.errorInCost(operation, unappliedPuts(state, operation));
  // This refusal is temporary, so it is not logged as the request's outcome.
  if (tooCostly !== null && isError(tooCostly, 'RequestTooManyRequests')) throw tooCostly;
  if (tooCostly !== null) return { refused: 'RequestTooLarge', detailed: tooCostly };
  const memory = memberState.memoryLimit.check(ports, operation);
  if (memory?.error) return { refused: 'NoSpace', detailed: memory.error };
  const size = memberState.sizeLimits.check(ports, pending);
  if (size?.error) {
    memory?.release();
    state.services.logs.prefixFull.note(size.error.message, { error: size.error.message });
    return { refused: 'NoSpace', detailed: size.error };
  }
  const leases = memberState.leaseLimit.check(ports, settings.quota_bytes, pending, operation);
  if (leases?.error) {
    memory?.release();
    size?.release();
    state.services.logs.leasesFull.note('lease', { error: leases.error.message });
    return { refused: 'NoSpace', detailed: leases.error };
  }
  const release = (): void => {
    memory?.release();
    size?.release();
    leases?.release();
  };
  return { refused: null, release };
}

/** A new leader has not seen the entries of earlier terms. For a delete, it takes each for a full transaction. */
function unappliedPuts({ memberState, reads, servingFrom }: RequestsState, operation: CommandBody): number {
  const mayDeleteMany = isKeyOperation(operation) && deletesRange(operation);
  const inherited = mayDeleteMany ? Math.max(0, servingFrom - reads.applied) : 0;
  return memberState.memoryLimit.in_flight_puts + inherited * limits.txn_ops_max;
}

export interface LoggedWrite {
  readonly data: Uint8Array;
  /** The applied entry with the result to send to the client. */
  readonly outcomeOf: (entry: AppliedEntry) => Eventually<AppliedEntry>;
}

/** `data` is the encoded `command`, which has no refusal. No follower gets the bytes of a large write that fails. */
export function toLog(
  state: RequestsState,
  pending: PendingRequest,
  command: Command,
  data: Uint8Array,
  refused: ErrorName | null,
): LoggedWrite {
  if (data.length <= SMALL_BYTES) {
    return { data: refused === null ? data : encodeCommand({ ...command, refused }), outcomeOf: unchanged };
  }
  const { kv } = state.ports;
  const { operation, principal = ANONYMOUS } = command;
  // Applying would check the rights first, but not on the stand-in.
  const denied = hasCurrentRights(state, pending)
    ? deny(kv, principal, commandOf(operation.type).needs, operation)
    : null;
  const standIn = { ...command, refused: denied ?? refused, operation: STAND_IN };
  const isRefused = standIn.refused !== null;
  // [safety] If another attempt was logged in the other form (whole, or as the stand-in), its recorded result counts.
  const outcomeOf = (entry: AppliedEntry): Eventually<AppliedEntry> => {
    if (entry.result?.type !== 'error' || entry.result.error !== 'RequestIdReused') return entry;
    const recorded = kv.recordedResult(isRefused ? command : standIn);
    return recorded === null ? entry : after(recorded, (result) => ({ ...entry, result }));
  };
  return { data: isRefused ? encodeCommand(standIn) : data, outcomeOf };
}

const unchanged = (entry: AppliedEntry): AppliedEntry => entry;
