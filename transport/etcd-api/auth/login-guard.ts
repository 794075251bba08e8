/** Holds calls back until their caller can be passed on. An open stream or a waiting lock counts as use of a token. */
import { type Service, type StreamMethod, type UnaryMethod, whenClosed, wrapMethods } from '../service-types.js';
import { startLater } from '../start-later.js';
import { Login } from './logins.js';
import { admitProbes } from './probes.js';

const WAITING_CALLS: ReadonlySet<string> = new Set(['Lock', 'Campaign']);

const afterRenewal =
  (method: UnaryMethod): UnaryMethod =>
  (request, caller) => {
    const ready = caller.principal instanceof Login ? caller.principal.ready : null;
    return ready === null ? method(request, caller) : ready.then(() => method(request, caller));
  };

const holding =
  (method: UnaryMethod): UnaryMethod =>
  (request, caller) => {
    if (!(caller.principal instanceof Login)) return method(request, caller);
    const release = caller.principal.hold();
    return method(request, caller).finally(release);
  };

/** `started` resolves when this server's node first knows a leader. */
export function guardLogins(service: Service, started: Promise<void> | undefined): Service {
  const guardedStream =
    (method: StreamMethod, name: string): StreamMethod =>
    (streaming) => {
      const { principal } = streaming;
      const listener = method(streaming);
      const login = principal instanceof Login ? principal : null;
      // Before its node runs, a certificate counts for nothing, and clients do not create a refused watcher again.
      const ready = principal.type === 'user' && name === 'Watch' ? started : login?.ready;
      const release = login?.hold() ?? (() => undefined);
      if (!ready) return whenClosed(listener, release);
      const later = startLater(streaming, listener);
      void ready.then(later.start);
      return whenClosed(later.listener, release);
    };
  return wrapMethods(
    service,
    (method, name) =>
      WAITING_CALLS.has(name) ? holding(afterRenewal(method)) : afterRenewal(admitProbes(method, name)),
    guardedStream,
  );
}
