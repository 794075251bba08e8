/** Lets a trusted certificate that names no user pass `etcdctl endpoint health`, also with `--cluster`, as in etcd. */
import { errorOf, isError, isRefusal } from '../../../common/api/errors.js';
import { MEMBER } from '../../../common/api/principal.js';
import { toText } from '../../../common/base/bytes.js';
import { isCertified, NAMELESS } from '../connections.js';
import { type FieldBytes, toBytes } from '../int64.js';
import type { UnaryMethod } from '../service-types.js';
import { callAs } from './caller-checks.js';

/**
 * The probe reads the key `health`, and takes a denial for success. Other keys keep `user name is empty`, at which a
 * client that also has a password logs in.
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

export function admitProbes(method: UnaryMethod, name: string): UnaryMethod {
  if (name === 'Range') return denyingHealth(method);
  if (name === 'MemberList') return listingForCertified(method);
  return method;
}
