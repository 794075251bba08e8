/** Reports the program's calls to its `onCall` hook. A client without the hook runs none of this. */
import type { QuorateError } from '../../common/api/errors.js';
import { isAnyError } from '../../common/base/realms.js';
import { shownBytes } from '../../common/text/escaping.js';
import type { Request } from '../../transport/ports/client-api.js';
import { notify } from '../arguments/callbacks.js';
import { describe } from '../arguments/kinds.js';
import { warnOnce } from '../arguments/warnings.js';
import type { CallHook, CallInfo } from '../types.js';
import type { Connection } from './connection.js';

/** The hook runs before the call joins a batch, and so in the caller's own async context. */
export function withCallHook(connection: Connection, onCall: CallHook): Connection {
  let hasFailed = false;
  // A broken hook fails at every call.
  const warn = (error: unknown): void => {
    if (hasFailed) return;
    hasFailed = true;
    const reason = isAnyError(error) ? error.message : `it threw ${describe(error)}`;
    warnOnce(`onCall: ${reason}`, `the onCall hook failed, which does not affect calls: ${reason}`);
  };
  return {
    ...connection,
    async request(request, ...rest) {
      let onEnd: ReturnType<CallHook>;
      const begin = (): unknown => {
        onEnd = onCall(describeCall(request));
        return onEnd;
      };
      notify('onCall', begin, warn);
      let failure: QuorateError | undefined;
      try {
        return await connection.request(request, ...rest);
      } catch (error) {
        failure = error as QuorateError;
        throw error;
      } finally {
        notify('onCall', () => typeof onEnd === 'function' && onEnd(failure), warn);
      }
    },
  };
}

/** [safety] The request itself is never passed on: it may hold a value or a password. */
function describeCall({ op, body }: Request): CallInfo {
  return 'key' in body ? { operation: op, key: shownBytes(body.key) } : { operation: op };
}
