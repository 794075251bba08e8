/** Checks the options of every public call: an option is understood, or the call is refused before it does anything. */
import { badRequest } from '../../common/api/errors.js';
import { isBytes, isDate, isUrl } from '../../common/base/realms.js';
import { didYouMean, listed, nearest } from '../../common/base/suggestions.js';
import { describe, hasMethods } from './kinds.js';

const isSignal = (value: unknown): boolean => hasMethods(value, 'addEventListener');

const isNumber = (value: unknown): boolean => typeof value === 'number' && !Number.isNaN(value);

/** An object of names and values. The entries of a Map, a list or a promise would not be seen. */
const isRecord = (value: unknown): boolean =>
  typeof value === 'object' && !(Symbol.iterator in Object(value)) && !isDate(value) && !hasMethods(value, 'then');

const isFile = (value: unknown): boolean =>
  typeof value === 'string' || isBytes(value) || isUrl(value) || Array.isArray(value);

const kind = (words: string, fits: (value: unknown) => boolean) => ({ words, fits });

const KINDS = {
  boolean: kind('true or false', (value) => typeof value === 'boolean'),
  number: kind('a number', isNumber),
  string: kind('a string', (value) => typeof value === 'string'),
  bigint: kind('a bigint, such as the id that lease.grant() gave', (value) => typeof value === 'bigint'),
  bytes: kind('a string or a Uint8Array', (value) => typeof value === 'string' || isBytes(value)),
  // Node's own TLS options are given as buffers, or as lists of them.
  file: kind('a path, or the content of the file', isFile),
  list: kind('an array', Array.isArray),
  object: kind('an object', isRecord),
  function: kind('a function', (value) => typeof value === 'function'),
  signal: kind('an AbortSignal, such as controller.signal', isSignal),
  // XState's inspectors are observers.
  inspector: kind('a function', (value) => typeof value === 'function' || hasMethods(value, 'next')),
  // The call checks such a value itself, or takes any.
  any: kind('anything', () => true),
  // Only Quorate's own tests pass such an option, so no error names it.
  internal: kind('an object', isRecord),
};

/** A list names the strings that the option takes. */
type Kind = keyof typeof KINDS | readonly string[];

type KindOf<Value> = [Value] extends [boolean]
  ? 'boolean'
  : [Value] extends [number]
    ? 'number'
    : [Value] extends [string]
      ? 'string' | 'file' | readonly Value[]
      : Kind;

/** Every option of a type, with the kind of its value. The type checker rejects a table that lacks an option. */
export type OptionKinds<Options> = { readonly [Name in keyof Required<Options>]: KindOf<NonNullable<Options[Name]>> };

type Known = Readonly<Record<string, Kind>>;

/** Names that other clients use for an option, where the spelling does not lead to ours. */
const SYNONYMS: ReadonlyMap<string, string> = new Map([
  ['url', 'servers'],
  ['urls', 'servers'],
  ['host', 'servers'],
  ['hosts', 'servers'],
  ['endpoints', 'servers'],
  ['connection', 'nats'],
  ['nc', 'nats'],
  ['pass', 'password'],
  ['leaseid', 'lease'],
  ['abortsignal', 'signal'],
  ['withprefix', 'prefix'],
  ['revision', 'startRevision'],
  ['fromrevision', 'startRevision'],
  ['ttlseconds', 'ttlMs'],
  ['learner', 'isLearner'],
]);

/** The checked options, for a call that reads them. A null becomes undefined, so that the option's default applies. */
export function optionsOf<T extends object>(callName: string, given: T | undefined, known: Known): T {
  checkOptions(callName, given, known);
  const options = given ?? ({} as T);
  const nulls = Object.entries(options).filter(([name, value]) => value === null && known[name] !== 'any');
  if (nulls.length === 0) return options;
  return { ...options, ...Object.fromEntries(nulls.map(([name]) => [name, undefined])) };
}

/** Null counts as no options, and as no value. An error shows a value only if it is meant to be one of a list. */
export function checkOptions(callName: string, options: unknown, known: Known): void {
  if (options === undefined || options === null) return;
  // The usual case is decided first, because every call passes here.
  const isPlain = Object.getPrototypeOf(options) === Object.prototype;
  if (!isPlain && (!isRecord(options) || isSignal(options))) {
    const given = isSignal(options) ? 'an AbortSignal' : describe(options);
    throw badRequest(`client: ${callName} was given ${given} in place of its options; ${describeKnown(known)}`);
  }
  for (const name in options) {
    if (!Object.hasOwn(known, name)) throw unknownError(callName, name, known);
    checkValue(callName, name, (options as Record<string, unknown>)[name], known[name] as Kind);
  }
}

/** For what follows the arguments of a call that has no options. `map` and emitters pass other things there. */
export function refuseOptions(callName: string, surplus: unknown): void {
  const [name] = isRecord(surplus) ? Object.keys(surplus ?? {}) : [];
  if (name !== undefined)
    throw badRequest(`client: ${callName} was given ${JSON.stringify(name)}; it takes no options`);
}

/** Guards a function of one argument, such as a key, to which a program might add `{ prefix: true }`. */
export const withoutOptions =
  <Given, Result>(callName: string, call: (given: Given) => Result): ((given: Given) => Result) =>
  (given, surplus?: unknown) => {
    refuseOptions(callName, surplus);
    return call(given);
  };

function checkValue(callName: string, name: string, value: unknown, wanted: Kind): void {
  if (value === undefined || value === null) return;
  if (typeof wanted !== 'string') return checkChoice(`the option ${name} of ${callName}`, value, wanted);
  const { fits, words } = KINDS[wanted];
  if (!fits(value))
    throw badRequest(`client: the option ${name} of ${callName} is ${describe(value)}; it must be ${words}`);
}

export function checkChoice(what: string, given: unknown, choices: readonly string[]): void {
  if (choices.includes(given as string)) return;
  const shown = typeof given === 'string' ? JSON.stringify(given) : describe(given);
  const meant = typeof given === 'string' ? didYouMean(given, choices) : '';
  throw badRequest(`client: ${what} is ${shown}; it must be ${listed(choices)}${meant}`);
}

const namesOf = (known: Known): string[] => Object.keys(known).filter((name) => known[name] !== 'internal');

const describeKnown = (known: Known): string => `it takes an object with ${listed(namesOf(known))}`;

function unknownError(callName: string, name: string, known: Known): Error {
  const word = name.toLowerCase().replace(/[_-]/g, '');
  const synonym = SYNONYMS.get(word) ?? '';
  const meant = Object.hasOwn(known, synonym) ? [synonym] : nearest(word, namesOf(known));
  const advice = meant.length === 0 ? describeKnown(known) : `did you mean ${listed(meant)}?`;
  return badRequest(`client: ${callName} has no option ${JSON.stringify(name)}; ${advice}`);
}
