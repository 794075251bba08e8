/**
 * Checks the kinds of arguments. Clients, sessions and promises are recognized by their shape, so that test doubles and
 * objects from another copy of the package pass.
 */
import { isBytes } from '../../common/base/realms.js';
import { badRequest, type QuorateError } from '../../common/api/errors.js';
import { brandClass } from '../../common/base/copies.js';

/**
 * An error that is both a `TypeError` and a `QuorateError`. It is thrown if a recipe gets a value that JSON cannot
 * carry, such as a Set, or if a test cluster gets a bad argument.
 */
export class ArgumentTypeError extends TypeError implements Omit<QuorateError, 'name'> {
  static {
    brandClass(this, 'ArgumentTypeError', 'QuorateError');
  }

  readonly code = 'InvalidArgument';
  readonly maybe_applied = false;
}

const fieldOf = (given: unknown, name: string): unknown =>
  (given as Record<string, unknown> | null | undefined)?.[name];

export const hasMethods = (given: unknown, ...names: readonly string[]): boolean =>
  names.every((name) => typeof fieldOf(given, name) === 'function');

export const isClient = (given: unknown): boolean =>
  fieldOf(given, 'kv') !== undefined || hasMethods(given, 'watch') || hasMethods(fieldOf(given, 'lease'), 'grant');

export const isSession = (given: unknown): boolean => isClient(fieldOf(given, 'client'));

/** Names the kind of a value, for an error text. It never shows the value, which may be secret. */
export function describe(given: unknown): string {
  if (given === undefined || given === null) return String(given);
  if (Number.isNaN(given)) return 'NaN';
  if (isBytes(given)) return 'binary data';
  if (Array.isArray(given)) return given.length === 0 ? 'an empty list' : 'a list';
  if (hasMethods(given, 'then')) return 'a promise that was not awaited';
  if (isSession(given)) return 'a session';
  if (isClient(given)) return 'a client';
  return typeof given === 'object' ? 'an object' : `a ${typeof given}`;
}

/** `name` is the key or prefix of a recipe that has one. */
export function checkClient(callName: string, client: unknown, ...name: [unknown?]): void {
  if (!isClient(client)) {
    const source = isSession(client) ? 'session.client' : 'await connect()';
    throw badRequest(`client: ${callName} was given ${describe(client)}; it takes a client, from ${source}`);
  }
  // Such a client would not repeat a recipe's requests, and a lock would stay behind after an outage.
  if (Symbol.for('quorate.clock') in (client as object)) {
    throw badRequest(`client: ${callName} was given a client of 0.11.0 or earlier; upgrade both packages together`);
  }
  if (name.length > 0) nameOf(`the name given to ${callName}`, name[0]);
}

export function checkSession(callName: string, session: unknown, ...name: [unknown?]): void {
  if (!isSession(session)) {
    throw badRequest(
      `client: ${callName} was given ${describe(session)}; it takes a session, from await openSession(client)`,
    );
  }
  if (name.length > 0) nameOf(`the name given to ${callName}`, name[0]);
}

export function checkFunction(what: string, given: unknown): void {
  if (typeof given !== 'function') throw badRequest(`client: ${what} is ${describe(given)}; it must be a function`);
}

export function listOf<T>(what: string, given: readonly T[]): readonly T[] {
  if (Array.isArray(given)) return given as readonly T[];
  throw badRequest(`client: ${what} is ${describe(given)}; it must be an array`);
}

export function objectOf<T extends object>(what: string, given: T): T {
  if (typeof given === 'object' && given !== null) return given;
  throw badRequest(`client: ${what} is ${describe(given)}; it must be an object`);
}

/** UTF-8 would turn every lone surrogate into U+FFFD, and so make one text of different ones. */
export function stringOf(what: string, given: unknown): string {
  const text = anyStringOf(what, given);
  if (text.isWellFormed()) return text;
  throw badRequest(`client: ${what} has a lone surrogate, which UTF-8 cannot encode; it must be valid Unicode`);
}

/** For a text inside JSON, which escapes a lone surrogate. */
export function anyStringOf(what: string, given: unknown): string {
  if (typeof given === 'string') return given;
  throw badRequest(`client: ${what} is ${describe(given)}; it must be a string`);
}

/** A part of a key. Other values would become `undefined` or `[object Object]`, which unrelated callers would share. */
export function nameOf(what: string, given: unknown): string {
  const isNumber = Number.isFinite(given) || typeof given === 'bigint';
  return isNumber ? String(given) : stringOf(what, given);
}
