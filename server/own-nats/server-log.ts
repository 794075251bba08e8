/** Keeps the last lines of a node's own NATS server, and copies its warnings and errors into the node's log. */
import type { Logger } from '../../actors/shared/ports.js';
import { createLogThrottle } from '../../actors/shared/logging/log-throttle.js';
import type { Clock } from '../../common/base/clock.js';
import { type Caller, callerIn } from './route-login.js';

const LINES_KEPT = 8;
const KINDS_MAX = 64;
/**
 * Where routes have both host names and IP addresses, NATS first checks an address's certificate against one of the
 * names, and succeeds a second later. So a refused certificate counts only when it is refused again after this time.
 */
const REFUSED_AGAIN_MS = { from: 1_500, to: 15_000 };

/** A server is named after its node, with a random suffix. */
const DUPLICATE = /Duplicate Route - Remote: (\S+)-[\da-f]{8}\b/;
const LOGIN_FAILED = /(\S+) - rid:\d+ .*(?:Authorization Violation|authentication error)/;

/** A line for the node's log. */
interface Warning {
  readonly text: string;
  readonly fields: Parameters<Logger['warn']>[1];
  /** The first time may be a false alarm: see `REFUSED_AGAIN_MS`. */
  readonly onlyIfRepeated?: true;
}

export interface ServerLog {
  add(line: string): void;
  last(): string;
}

interface Logins {
  /** Until this node has the peer key, it is normal that members refuse its routes. */
  hasKey(): boolean;
  called(caller: Caller): void;
  /** A second route to the server of this node was closed. */
  duplicated?(name: string): void;
}

export function serverLog(logger: Logger, clock: Clock, logins: Logins): ServerLog {
  const lines: string[] = [];
  const refusals = new Refusals(clock);
  const warnings = createLogThrottle<Warning>(
    clock,
    ({ text, fields }, times) => logger.warn(text, { ...fields, ...(times > 1 && { times }) }),
    { quiet_ms: 60_000, kinds_max: KINDS_MAX },
  );
  const warnAbout = (message: string): void => {
    const warning = warningFor(message);
    if (warning === null) return;
    // Ports, connection ids and the count differ at each attempt.
    const kind = message.replace(/:\d+|attempt \d+/g, '');
    if (!warning.onlyIfRepeated || refusals.note(kind) === 'repeated') warnings.note(kind, warning);
  };
  return {
    last: () => lines.join('\n'),
    add(raw) {
      const caller = callerIn(raw);
      if (caller !== undefined) return logins.called(caller);
      const duplicate = DUPLICATE.exec(raw)?.[1];
      if (duplicate !== undefined) logins.duplicated?.(duplicate);
      if (!logins.hasKey() && LOGIN_FAILED.test(raw)) return;
      // An error about the configuration file may quote a password.
      const line = raw.replace(/[\da-f]{64}/g, '…');
      lines.push(line);
      if (lines.length > LINES_KEPT) lines.shift();
      warnings.tick();
      const message = /\[(?:WRN|ERR|FTL)\] (.+)/.exec(line)?.[1];
      if (message !== undefined) warnAbout(message);
    },
  };
}

/** Tells the first refusal of a peer from one that is repeated within `REFUSED_AGAIN_MS`. */
class Refusals {
  readonly #first_ms = new Map<string, number>();

  constructor(private readonly clock: Clock) {}

  note(kind: string): 'first' | 'tooSoon' | 'repeated' {
    const since_ms = this.clock.now_ms() - (this.#first_ms.get(kind) ?? -Infinity);
    if (since_ms < REFUSED_AGAIN_MS.from) return 'tooSoon';
    if (since_ms <= REFUSED_AGAIN_MS.to) return 'repeated';
    if (this.#first_ms.size >= KINDS_MAX) this.#first_ms.clear();
    this.#first_ms.set(kind, this.clock.now_ms());
    return 'first';
  }
}

/** The NATS server's known messages, each with its warning, or null if it is harmless. The first match counts. */
const KNOWN_MESSAGES: readonly (readonly [RegExp, (match: RegExpExecArray) => Warning | null])[] = [
  // The passwords are in a file that only the node's user reads.
  [/^Plaintext passwords/, () => null],
  [/^(\S+) - .*TLS route handshake error: (.*)/, ([, address = '', reason = '']) => failedHandshake(address, reason)],
  [LOGIN_FAILED, (match) => failedLogin(match[1] ?? '', match.input)],
  [/^Error trying to connect to route[^:]*: (.*)/, ([, reason = '']) => failedDial(reason)],
  [/^Failed to reload server configuration: (.*)/, ([, reason = '']) => failedReload(reason)],
];

function warningFor(message: string): Warning | null {
  for (const [pattern, warningOf] of KNOWN_MESSAGES) {
    const match = pattern.exec(message);
    if (match !== null) return warningOf(match);
  }
  return { text: 'message from the NATS server', fields: { said: message } };
}

function failedHandshake(address: string, reason: string): Warning | null {
  // A starting node, or a health check, has tried whether the port is open.
  if (/EOF$|connection reset|broken pipe/.test(reason)) return null;
  if (/certificate|x509/.test(reason)) return rejectedCertificate(address, reason);
  return { text: 'the TLS handshake with a peer failed', fields: { code: 'peer-refused', address, reason } };
}

function rejectedCertificate(address: string, reason: string): Warning {
  const advice = 'give all members the same peer key and cluster name, or peer certificates from the same CA';
  // Operators search etcd's log for the words of `event`.
  const fields = { event: 'rejected connection on peer endpoint', address, reason, do: advice };
  // A client that was given the peer port may try only once.
  if (/provide a certificate/.test(reason)) return { text: 'rejected a peer connection without a certificate', fields };
  const text = 'a peer has a different peer key, or a certificate that was rejected';
  return { text, fields: { code: 'peer-refused', ...fields }, onlyIfRepeated: true };
}

function failedLogin(address: string, message: string): Warning | null {
  // Only a member's login shows a different key.
  if (!/Violation|User "member"/.test(message)) return null;
  const text = 'a peer belongs to another cluster: its peer key differs, so its route was rejected';
  const advice =
    'if one cluster lists an address of the other, correct that with `member update` or `member remove`. ' +
    'If they should be one cluster, see "Two clusters" in docs/own-nats.md';
  return { text, fields: { code: 'peer-refused', address, do: advice }, onlyIfRepeated: true };
}

function failedDial(reason: string): Warning {
  return { text: 'a peer cannot be reached', fields: { code: 'peer-unreachable', reason } };
}

function failedReload(reason: string): Warning {
  return { text: 'NATS server failed to reload; it keeps its previous routes and certificates', fields: { reason } };
}
