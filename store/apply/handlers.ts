/**
 * The state machine: the handler of each logged command.
 * [safety] A handler's changes depend only on the command and the replicated state: no flag, no clock, no randomness.
 */
import type {
  Command,
  CommandBody,
  CommandResponse,
  CommandResult,
  CommandType,
} from '../../machines/common/api/commands.js';
import type { ErrorName } from '../../machines/common/api/errors.js';
import type { Revision } from '../../machines/common/raft-types.js';
import { applyCompact, applyDelete, type Applying, applyPut, applyTxn } from './apply-kv.js';
import { applyCheckpoint, applyGrant, applyRevoke } from './apply-lease.js';

/** Leaves its changes in the state, for the caller to commit. Returns an error only if it has changed nothing. */
type Handler<Type extends CommandType> = (
  applying: Applying,
  command: CommandBody<Type>,
) => CommandResponse<Type> | ErrorName | Promise<CommandResponse<Type> | ErrorName>;

const handlers: { readonly [Type in CommandType]: Handler<Type> } = {
  put: (applying, { put }) => applyPut(applying, put),
  delete: (applying, command) => applyDelete(applying, command.delete),
  txn: (applying, { txn }) => applyTxn(applying, txn),
  compact: ({ state }, { revision }) => applyCompact(state.overlay, revision),
  'lease.grant': ({ state }, { id, ttl_ms }) => applyGrant(state, id, ttl_ms),
  'lease.revoke': ({ state }, { id, expired }) => applyRevoke(state, id, expired),
  'lease.checkpoint': ({ state }, { leases }) => applyCheckpoint(state, leases),
};

/** The leader logs a refusal with the command, so that every member reaches the same result. */
export async function execute(applying: Applying, { refused, operation }: Command): Promise<CommandResult> {
  const { type } = operation;
  const body = refused ?? (await (handlers[type] as Handler<CommandType>)(applying, operation));
  if (typeof body !== 'string') return { type, body } as CommandResult;
  return { type: 'error', error: body, revision: applying.state.overlay.revision as Revision };
}
