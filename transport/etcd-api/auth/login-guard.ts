/**
 * Login handling around etcd calls. A call waits until its caller's login is ready. An open stream or a waiting lock
 * counts as use of a token. Health checks pass with a certificate that names no user.
 */
import { errorOf, isError, isRefusal } from '../../../common/api/errors.js';
import { MEMBER } from '../../../common/api/principal.js';
import { toText } from '../../../common/base/bytes.js';
import { isCertified, NAMELESS } from '../connections.js';
import { type FieldBytes, toBytes } from '../int64.js';
import {
  callAs,
  type Service,
  type StreamMethod,
  type UnaryMethod,
  whenClosed,
  wrapMethods,
} from '../service-types.js';
import { startLater } from '../start-later.js';
import { Login } from './logins.js';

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
      // A certificate's user is not accepted before the node runs, and clients do not recreate a rejected watcher.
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

/**
 * `etcdctl endpoint health` reads the key `health`, and treats "permission denied" as success. Other keys still fail
 * with `user name is empty`, which makes a client that also has a password log in.
 */
const denyingHealth =
  (range: UnaryMethod): UnaryMethod =>
  (request, caller) => {
    if (caller.principal !== NAMELESS) return range(request, caller);
    return range(request, caller).catch((error: unknown) => {
      const { key }: { readonly key: FieldBytes } = request;
      throw isError(error, 'UserEmpty') && toText(toBytes(key)) === 'health' ? errorOf('PermissionDenied') : error;
    });
  };

const listingForCertified =
  (list: UnaryMethod): UnaryMethod =>
  (request, caller) =>
    list(request, caller).catch((error: unknown) => {
      if (!isRefusal(error) || !isCertified(caller.principal)) throw error;
      return list(request, callAs(MEMBER, caller));
    });

/** Lets a trusted certificate that names no user pass `etcdctl endpoint health`, also with `--cluster`, as in etcd. */
function admitProbes(method: UnaryMethod, name: string): UnaryMethod {
  if (name === 'Range') return denyingHealth(method);
  if (name === 'MemberList') return listingForCertified(method);
  return method;
}
