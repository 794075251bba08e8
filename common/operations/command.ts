/**
 * The declaration of a logged command: how it is stored. store/apply/handlers.ts has what it does.
 * [safety] All of it is replicated state. Once a command is released, its declaration never changes.
 */
import { type Tuple, tuple } from '../decoding/decode-checks.js';
import type { Rule } from '../auth/rights.js';

/** Takes in the fields that distinguish a retry from another request with the same id. */
export interface Digest {
  number(value: number): Digest;
  bigint(value: bigint): Digest;
  bytes(value: Uint8Array): Digest;
  text(value: string): Digest;
}

/** A command in the log: an array that begins with the command's code. */
export interface TupleCodec<Fields> {
  readonly code: readonly [kind: number] | readonly [group: number, kind: number];
  toTuple(fields: Fields): Tuple;
  fromTuple(values: Tuple): Fields;
}

/** How a result that holds keys or values is recorded for retries. Any other is recorded as its handler returns it. */
export interface ResultFormat<Result> {
  /** A result that weighs more than `limits.outcome_bytes_max` is recorded as truncated. */
  weightOf(result: Result): number;
  /** The same fields in a fixed order. */
  toPlain(result: Result): unknown;
}

interface Stored<Fields> {
  readonly tuple: TupleCodec<Fields>;
  /** The log format that introduced it. It is proposed only if every member knows that format. */
  readonly format: number;
  /** The right that it takes. It is checked when the command is applied. */
  readonly needs: Rule<NoInfer<Fields>>;
  /** For a command that an earlier format can express too: the earliest that can. */
  formatOf?(fields: NoInfer<Fields>): number;
  /** Begins with a number of its own. Leaves out what the leader draws, because that differs in every attempt. */
  digest(fields: NoInfer<Fields>, digest: Digest): Digest;
  readonly result?: ResultFormat<unknown>;
}

export interface CommandDeclaration<Type extends string = string, Fields = unknown> extends Stored<Fields> {
  readonly type: Type;
}

export const command = <Type extends string, Fields>(
  type: Type,
  stored: Stored<Fields>,
): CommandDeclaration<Type, Fields> => ({ ...stored, type });

/** Fields that follow the code as they are, each with its check from decode-checks.ts. */
export function tupleOf<Fields extends object>(
  code: TupleCodec<Fields>['code'],
  what: string,
  checks: { readonly [Name in keyof Fields]: (value: unknown, what: string) => Fields[Name] },
): TupleCodec<Readonly<Fields>> {
  const names = Object.keys(checks) as (keyof Fields & string)[];
  return {
    code,
    // [safety] Checked here too: an entry that cannot be read back would end every member.
    toTuple: (fields) => [...code, ...names.map((name) => checks[name](fields[name], `${what}.${name}`))],
    fromTuple: (values) => {
      tuple(values, code.length + names.length, what);
      const read = names.map((name, n) => [name, checks[name](values[code.length + n], `${what}.${name}`)]);
      return Object.fromEntries(read) as Fields;
    },
  };
}
