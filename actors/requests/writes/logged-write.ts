/**
 * What the leader logs for a client's write. A *refused* write is logged too, with its error (admission/checks.ts says
 * why). If it is large, an empty transaction, the *stand-in*, replaces its operation, so that no follower gets the
 * bytes of a write that will fail.
 */
import type { ErrorName, QuorateError } from '../../../common/api/errors.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { deny } from '../../../common/auth/rights.js';
import { after, type Eventually } from '../../../common/base/eventually.js';
import { encodeCommand } from '../../../common/formats/codec.js';
import { type Command, type CommandBody, commandOf } from '../../../common/operations/commands.js';
import type { AppliedEntry, KvStore } from '../../../store/ports.js';

/** A refused write of more bytes than this is logged as the stand-in. */
const SMALL_BYTES = 1024;

/** Every released member applies it as it does any refused command. */
const STAND_IN: CommandBody = { type: 'txn', txn: { compare: [], success: [], failure: [] } };

/** A write that admission has decided to log. */
export interface AdmittedWrite {
  /** The command without any refusal, and its encoding. */
  readonly command: Command;
  readonly data: Uint8Array;
  /** The error to log as its outcome, or null. [safety] Every released member knows the names that are used. */
  readonly refused: ErrorName | null;
  /** That error with details, for the client. */
  readonly detailed: QuorateError | undefined;
  /** Frees what the limits have reserved for the write. */
  readonly release: (() => void) | undefined;
}

export interface LoggedWrite {
  readonly data: Uint8Array;
  /** The applied entry with the result to send to the client. */
  readonly outcomeOf: (entry: AppliedEntry) => Eventually<AppliedEntry>;
}

export const isSmall = ({ data }: AdmittedWrite): boolean => data.length <= SMALL_BYTES;

export function smallWrite({ command, data, refused }: AdmittedWrite): LoggedWrite {
  return { data: refused === null ? data : encodeCommand({ ...command, refused }), outcomeOf: unchanged };
}

/** `hasCurrentPermissions`: this member's users and roles are those that the write will meet when it is applied. */
export function largeWrite(kv: KvStore, write: AdmittedWrite, hasCurrentPermissions: boolean): LoggedWrite {
  const { command, data, refused } = write;
  const { operation, principal = ANONYMOUS } = command;
  // Permissions are normally checked when a write is applied. The stand-in has no keys to check, so it is done here.
  const denied = hasCurrentPermissions ? deny(kv, principal, commandOf(operation.type).needs, operation) : null;
  const standIn = { ...command, refused: denied ?? refused, operation: STAND_IN };
  if (standIn.refused === null) return { data, outcomeOf: (entry) => withEarlierResult(kv, entry, standIn) };
  return { data: encodeCommand(standIn), outcomeOf: (entry) => withEarlierResult(kv, entry, command) };
}

/**
 * [safety] A client may send a write twice, with one attempt logged whole and the other as the stand-in. The store
 * then sees two commands under one request id, and fails the second. The client must get the result of the first.
 */
function withEarlierResult(kv: KvStore, entry: AppliedEntry, otherForm: Command): Eventually<AppliedEntry> {
  const isIdReused = entry.result?.type === 'error' && entry.result.error === 'RequestIdReused';
  if (!isIdReused) return entry;
  const recorded = kv.recordedResult(otherForm);
  return recorded === null ? entry : after(recorded, (result) => ({ ...entry, result }));
}

const unchanged = (entry: AppliedEntry): AppliedEntry => entry;
