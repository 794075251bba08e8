/** As in etcd, the API of a learner serves its status and serializable ranges, and refuses other calls (B-71). */
import { errorOf } from '../../common/api/errors.js';
import type { Message } from './schema.js';
import { noopListener, type Service, type StreamMethod, type UnaryMethod, wrapMethods } from './service-types.js';

const isServed = (method: string, request: Message): boolean =>
  method === 'Status' || (method === 'Range' && request['serializable'] === true);

export function guardLearner(service: Service, isLearner: () => boolean): Service {
  const guardedCall =
    (method: UnaryMethod, name: string): UnaryMethod =>
    (request, caller) =>
      isLearner() && !isServed(name, request)
        ? Promise.reject(errorOf('NotSupportedForLearner'))
        : method(request, caller);
  const guardedStream =
    (method: StreamMethod, name: string): StreamMethod =>
    (streaming) => {
      if (!isLearner() || name === 'Snapshot') return method(streaming);
      const refuse = (): void => streaming.end(errorOf('NotSupportedForLearner'));
      return { ...noopListener, received: refuse, finished: refuse };
    };
  return wrapMethods(service, guardedCall, guardedStream);
}
