/** The lines at which a Go program sees that it talks to Quorate and not to Debian's etcd 3.4.23, and why. */
import type { OtherLine } from './side-by-side.js';

export const goDifferences: readonly OtherLine[] = [
  {
    topic: 'raw-errors',
    etcd: 'get in an order that is not: OK: ',
    quorate: 'get in an order that is not: InvalidArgument: etcdserver: invalid sort option',
    why: 'etcd refuses it from 3.5 on',
  },
  {
    topic: 'raw-errors',
    etcd: 'a token where no authentication is: Unauthenticated: etcdserver: invalid auth token',
    quorate: 'a token where no authentication is: OK: ',
    why: 'from 3.5 on etcd looks at no token while authentication is off',
  },
  {
    topic: 'headers',
    etcd: 'alarms: no header',
    quorate: 'alarms: cluster member revision term',
    why: 'etcd sends one from 3.5 on',
  },
];
