/**
 * The state machine: the handler of each logged command.
 * [safety] A handler's changes depend only on the command and the replicated state: no flag, no clock, no randomness.
 */
import { after, type Eventually } from '../../common/base/eventually.js';
import {
  type Command,
  type CommandBody,
  commandOf,
  type CommandResponse,
  type CommandResult,
  type CommandType,
} from '../../common/operations/commands.js';
import type { ErrorName } from '../../common/api/errors.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import type { WritableAccounts } from '../../common/auth/accounts.js';
import * as auth from '../../common/auth/changes.js';
import { deny } from '../../common/auth/rights.js';
import type { Revision } from '../../common/raft-types.js';
import { applyCompact, applyDelete, type Applying, applyPut, applyTxn } from './apply-kv.js';
import { applyCheckpoint, applyGrant, applyRevoke } from './apply-lease.js';

/** Leaves its changes in the state, for the caller to commit. Returns an error only if it has changed nothing. */
type Handler<Type extends CommandType> = (
  applying: Applying,
  command: CommandBody<Type>,
) => Eventually<CommandResponse<Type> | ErrorName>;

const onAccounts =
  <Body>(change: (accounts: WritableAccounts, body: Body) => ErrorName | null) =>
  ({ state }: Applying, body: Body) => {
    // Even a failed auth command stays in the log, which only nodes that know its format can then read.
    if (!state.auth.isInUse) state.auth.setStatus(false, state.auth.revision);
    return change(state.auth, body) ?? { revision: state.overlay.revision as Revision };
  };

const handlers: { readonly [Type in CommandType]: Handler<Type> } = {
  put: (applying, { put }) => applyPut(applying, put),
  delete: (applying, command) => applyDelete(applying, command.delete),
  txn: (applying, { txn }) => applyTxn(applying, txn),
  compact: ({ state: { overlay, timelines } }, { revision }) => {
    const result = applyCompact(overlay, revision);
    if (typeof result !== 'string') timelines.compact(revision);
    return result;
  },
  'timeline.begin': ({ state: { overlay, timelines } }, { id }) => {
    timelines.begin(id, overlay.revision);
    return { revision: overlay.revision as Revision };
  },
  'lease.grant': ({ state }, { id, ttl_ms }) => applyGrant(state, id, ttl_ms),
  'lease.revoke': ({ state }, { id, expired }) => applyRevoke(state, id, expired),
  'lease.checkpoint': ({ state }, { leases }) => applyCheckpoint(state, leases),
  'auth.enable': onAccounts(auth.enable),
  'auth.disable': onAccounts(auth.disable),
  'auth.useradd': onAccounts(auth.addUser),
  'auth.userdelete': onAccounts(auth.deleteUser),
  'auth.userchangepassword': onAccounts(auth.changePassword),
  'auth.usergrantrole': onAccounts(auth.grantRole),
  'auth.userrevokerole': onAccounts(auth.revokeRole),
  'auth.roleadd': onAccounts(auth.addRole),
  'auth.roledelete': onAccounts(auth.deleteRole),
  'auth.rolegrantpermission': onAccounts(auth.grantPermission),
  'auth.rolerevokepermission': onAccounts(auth.revokePermission),
};

function takeNotes({ state }: Applying, author: Command['principal'], wasEnabled: boolean): void {
  const { auth, leases, notes } = state;
  if (wasEnabled && !auth.enabled) notes.setDisabled({ index: state.applied.index + 1, revision: auth.revision });
  for (const { id, before, after } of leases.changes) {
    if (after === null) notes.setGrantor(id, undefined);
    else if (before === null) notes.setGrantor(id, author?.type === 'user' ? author.name : undefined);
  }
}

/**
 * The leader logs its rejection with the command, so that every member reaches the same result. [safety] Permissions
 * are checked here, in log order.
 */
export function execute(applying: Applying, { refused, operation, principal }: Command): Eventually<CommandResult> {
  const { type } = operation;
  const wasEnabled = applying.state.auth.enabled;
  const denied = deny(applying.state, principal ?? ANONYMOUS, commandOf(type).needs, operation);
  return after(
    denied ?? refused ?? (handlers[type] as Handler<CommandType>)(applying, operation),
    (body): CommandResult => {
      if (applying.state.auth.isInUse) takeNotes(applying, principal, wasEnabled);
      if (typeof body !== 'string') return { type, body } as CommandResult;
      return { type: 'error', error: body, revision: applying.state.overlay.revision as Revision };
    },
  );
}
