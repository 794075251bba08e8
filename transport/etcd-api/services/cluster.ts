/** etcd's Cluster service: lists and changes the members. As in etcd, its headers have no revision. */
import type { Service } from '../service-types.js';
import { type ServiceContext, withoutDetails } from '../service-context.js';
import { declaredMethods } from './declared-methods.js';

export const clusterService = (context: ServiceContext): Service => ({
  name: 'etcdserverpb.Cluster',
  unary: declaredMethods(withoutDetails(context), 'Cluster'),
  streams: {},
});
