/** The commands that the log carries, and their results. The types are derived from the declarations. */
import type { Gist } from '../api/gist.js';
import type { Revision } from '../raft-types.js';
import type { ErrorName } from '../api/errors.js';
import type { CommandDeclaration } from './command.js';
import type { LeaderChoices } from './operation.js';
import { commandDeclarations, declarations, type Operation, type Request } from './registry.js';
import type { RequestId } from '../api/store-types.js';
import { invariant } from '../base/invariant.js';
import type { UserPrincipal } from '../api/principal.js';

type ByType = { [Each in (typeof commandDeclarations)[number] as Each['type']]: Each };

export type CommandType = keyof ByType;

/** A change to the state machine. Its result depends only on it and on the replicated state. */
export type CommandBody<Type extends CommandType = CommandType> = {
  [Each in Type]: { readonly type: Each } & ReturnType<ByType[Each]['tuple']['fromTuple']>;
}[Type];

/** A principal as stored in the log. */
export type Author = { readonly type: 'member' } | UserPrincipal;

export interface Command {
  readonly request: RequestId | null;
  /**
   * [safety] An error that the leader has chosen, or null. Members may have different flags, such as the quota, so
   * only the leader checks those. The error replaces the operation, unless the request is a retry of an applied one.
   */
  readonly refused: ErrorName | null;
  readonly operation: CommandBody;
  /** Absent for an anonymous caller. */
  readonly principal?: Author | undefined;
}

/** By a command's type: the response of the operation whose `toCommand` makes that command. */
type Responses = {
  [Each in (typeof declarations)[number] as ReturnType<NonNullable<Each['toCommand']>>['type']]: ReturnType<
    Each['response']['readResponse']
  >;
};

/** What a command's handler returns: the response of the operation that proposes it, if there is one. */
export type CommandResponse<Type extends CommandType> = { readonly revision: Revision } & (Type extends keyof Responses
  ? Responses[Type]
  : unknown);

export type CommandResult =
  | { [Type in CommandType]: { readonly type: Type; readonly body: CommandResponse<Type> } }[CommandType]
  /** The command had no effect. A retry of the request gets the same error. */
  | { readonly type: 'error'; readonly error: ErrorName; readonly revision: Revision }
  /** The command was applied at `revision`, but its result is too large to keep. A retry may lack the gist. */
  | ({ readonly type: 'truncated'; readonly revision: Revision } & Gist);

const byType = new Map<CommandType, CommandDeclaration>(commandDeclarations.map((each) => [each.type, each]));

export const commandOf = (type: CommandType): CommandDeclaration => byType.get(type) as CommandDeclaration;

/** The newest log format that this build knows. */
export const LOG_FORMAT = Math.max(...commandDeclarations.map(({ format }) => format));

/** The log format that a member must know to read this command. */
export function formatOf(body: CommandBody): number {
  const declared = commandOf(body.type);
  return declared.formatOf?.(body) ?? declared.format;
}

/** Typed so that a `toCommand` that returns no declared command does not compile. */
const byOperation = new Map<Operation, { toCommand?(body: unknown, leader: LeaderChoices): CommandBody }>(
  declarations.map((each) => [each.name, each]),
);

/** For a request whose route is `propose`. */
export function toCommand({ op, body }: Request, leader: LeaderChoices): CommandBody {
  const command = byOperation.get(op)?.toCommand?.(body, leader);
  invariant(command !== undefined, 'a proposed operation has a command', { op });
  return command;
}
