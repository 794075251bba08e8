/** etcd's Cluster service: lists and changes the members. As in etcd, its headers have no revision. */
import { QuorateError, withoutDetail } from '../../../machines/common/api/errors.js';
import type { Service } from '../service-types.js';
import type { ServiceContext } from '../service-context.js';
import { declaredMethods } from './declared-methods.js';

export function clusterService(context: ServiceContext): Service {
  const request: ServiceContext['request'] = (...call) =>
    context.request(...call).catch((error: unknown) => {
      throw error instanceof QuorateError ? withoutDetail(error) : error;
    });
  return { name: 'etcdserverpb.Cluster', unary: declaredMethods({ ...context, request }, 'Cluster'), streams: {} };
}
