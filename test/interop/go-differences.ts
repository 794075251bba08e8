/** The lines at which a Go program sees that it talks to Quorate and not to Debian's etcd 3.4.23, and why. */
import type { OtherLine } from './side-by-side.js';

/** What a cluster of etcd can do and Quorate not yet: it says so, with the status that programs know for it. */
const unbuilt = (what: string, etcd: string, quorate: string): OtherLine => ({
  topic: 'unbuilt',
  etcd: `${what}: ${etcd}`,
  quorate: `${what}: Unimplemented: quorate: ${quorate} not built yet`,
  why: 'it is not built yet',
});

const users = 'authentication by users and roles is';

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
  unbuilt('auth enable', 'FailedPrecondition: etcdserver: root user does not exist', users),
  unbuilt('user add', 'InvalidArgument: etcdserver: user name is empty', users),
  unbuilt('role get', 'FailedPrecondition: etcdserver: role name not found', users),
];
