/** Warns of options that a call does not know. Rejecting them would stop programs that run today. */
import { badRequest } from '../../common/api/errors.js';
import { listed, nearest } from '../../common/base/suggestions.js';
import { describe } from './kinds.js';

/** Every name of an options type. The type checker rejects a list that lacks a name. */
export type OptionNames<Options> = Readonly<Record<keyof Options, true>>;

/** Data that is passed as options by mistake may have any number of names. */
const WARNINGS_MAX = 100;

const warned = new Set<string | object>();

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
]);

export function warnOnce(topic: string | object, text: string): void {
  if (warned.has(topic) || warned.size >= WARNINGS_MAX) return;
  warned.add(topic);
  const { process } = globalThis as { process?: { emitWarning?(text: string, type: string): void } };
  if (process?.emitWarning === undefined) console.warn(`quorate: ${text}`);
  else process.emitWarning(`quorate: ${text}`, 'QuorateWarning');
}

/** The checked options, for a call that reads them. Null counts as no options. */
export function optionsOf<T extends object>(
  callName: string,
  given: T | undefined,
  known: Readonly<Record<string, true>>,
): T {
  checkOptions(callName, given, known);
  return given ?? ({} as T);
}

/** Throws only for a `signal` that is no AbortSignal. Values are never shown: they may be secret. */
export function checkOptions(callName: string, options: unknown, known: Readonly<Record<string, true>>): void {
  if (options === undefined || options === null) return;
  if (typeof options !== 'object' || isSignal(options)) {
    const given = typeof options === 'object' ? 'an AbortSignal' : `a ${typeof options}`;
    return warnOnce(
      `options of ${callName}`,
      `${callName} ignores ${given} in place of its options; ${describeKnown(known)}`,
    );
  }
  for (const name in options) if (known[name] !== true) warnOfUnknown(callName, name, known);
  const { signal } = options as { readonly signal?: unknown };
  if (signal !== undefined && signal !== null && known['signal'] === true && !isSignal(signal)) {
    throw badRequest(
      `client: the signal of ${callName} is ${describe(signal)}; it must be an AbortSignal, such as controller.signal`,
    );
  }
}

const isSignal = (value: unknown): boolean => typeof (value as AbortSignal | null)?.addEventListener === 'function';

const describeKnown = (known: object): string => `it takes an object with ${listed(Object.keys(known))}`;

function warnOfUnknown(callName: string, name: string, known: Readonly<Record<string, true>>): void {
  if (warned.has(name)) return;
  const word = name.toLowerCase().replace(/[_-]/g, '');
  const synonym = SYNONYMS.get(word) ?? '';
  const meant = known[synonym] === true ? [synonym] : nearest(word, Object.keys(known));
  const advice = meant.length === 0 ? describeKnown(known) : `did you mean ${listed(meant)}?`;
  warnOnce(name, `${callName} ignores the unknown option "${name}"; ${advice}`);
}
