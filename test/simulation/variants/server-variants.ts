/** Slips in the actors, the store, a replica and the transport. No script stages them: users and ambushes find them. */
import type { RequestsMessage } from '../../../actors/shared/messages/requests.js';
import type { InternalProposal } from '../../../actors/shared/messages/proposals.js';
import { isError } from '../../../common/api/errors.js';
import type { Revision } from '../../../common/raft-types.js';
import type { AppliedEntry } from '../../../store/ports.js';
import type { ClientApiHandlers } from '../../../transport/ports/client-api.js';
import { replace } from '../../model/replace.js';
import type { ClusterTwist, IncarnationTwist } from '../engine/cluster.js';
import type { ClusterVariant } from './cluster-variants.js';
import { dropped, withKv } from './session-variants.js';

/** Changes the proposals with which the lease ticker clears checkpoints. */
const withClearing = (change: (proposal: InternalProposal) => InternalProposal): IncarnationTwist => ({
  rewriteMessage: (to, message) => {
    const typed = message as RequestsMessage;
    if (to !== 'requests' || typed.type !== 'propose') return [message];
    const isClearing = ({ operation }: InternalProposal): boolean =>
      operation.type === 'lease.checkpoint' && operation.leases[0]?.remaining_ms === 0;
    const changed = { ...typed, proposals: typed.proposals.map((each) => (isClearing(each) ? change(each) : each)) };
    return [changed];
  },
});

const succeeded = { ok: true, entry: {} as AppliedEntry } as const;

const withHandlers = (change: (handlers: ClientApiHandlers) => Partial<ClientApiHandlers>): IncarnationTwist => ({
  ports: (ports) => {
    const { clientApi } = ports;
    const open: typeof clientApi.open = (self, handlers) => clientApi.open(self, { ...handlers, ...change(handlers) });
    return { ...ports, clientApi: replace(clientApi, { open }) };
  },
});

const slip = (name: string, breaks: string, check: string, twist: ClusterTwist): ClusterVariant => ({
  level: 'cluster',
  name,
  breaks,
  check,
  twist,
  seeds: 16,
  users: true,
});

const LEASE = 'a lease is not over before its time';
const READ = 'a read shows the state of its revision';
const EVERY_REVISION = 'a watcher sees every revision, each once and in order';

export const serverVariants: readonly ClusterVariant[] = [
  slip(
    'slip: failed clearing taken for done',
    'a renewal is acknowledged although clearing its checkpoint failed',
    LEASE,
    () => withClearing((proposal) => ({ ...proposal, done: () => proposal.done(succeeded) })),
  ),
  slip(
    'slip: only one checkpoint cleared',
    'a renewal of several leases clears the checkpoint of the first alone',
    LEASE,
    () =>
      withClearing(({ operation, ...rest }) => ({
        ...rest,
        operation: 'leases' in operation ? { ...operation, leases: operation.leases.slice(0, 1) } : operation,
      })),
  ),
  slip(
    'slip: stream outlives its client',
    'the watch hub ignores that a client has gone',
    'nothing stays open',
    dropped('watchHub', 'gone'),
  ),
  slip('slip: files stay open', 'closing a file of the log does nothing', 'nothing stays open', () => ({
    disk: (disk) =>
      replace(disk, { open: async (path) => replace(await disk.open(path), { close: () => Promise.resolve() }) }),
  })),
  slip(
    'slip: revision taken after the read',
    'a range that waited for the disk names the revision at its end',
    READ,
    () =>
      withKv((kv) => ({
        range: (...asked) => {
          const found = kv.range(...asked);
          const later = <T>(result: T): T => ({ ...result, revision: kv.applied.revision as Revision });
          return found instanceof Promise ? found.then(later) : found;
        },
      })),
  ),
  slip(
    'slip: page of the latest revision',
    'a later page of keys is read at the latest revision',
    'pages add up to the state of their revision',
    () =>
      withKv((kv) => ({
        page: (request) => kv.page(request.keys_max === undefined ? request : { ...request, revision: 0 }),
      })),
  ),
  slip(
    'slip: compacted events skipped',
    'a read of events that a compaction overtakes goes on after it',
    EVERY_REVISION,
    () =>
      withKv((kv) => ({
        history: (request) => {
          const wasKept = request.from >= kv.applied.compact_revision;
          return kv.history(request).catch((error: unknown) => {
            if (!wasKept || !isError(error, 'Compacted')) throw error;
            return kv.history({ ...request, from: kv.applied.compact_revision, sub: 0 });
          });
        },
      })),
  ),
  slip(
    'slip: previous pair of a deletion lost',
    'live watchers get no previous pair with a deletion',
    'an event has the pair that it replaced',
    () =>
      withKv((kv) => ({
        previous: async (events) =>
          (await kv.previous(events)).map((each) => (each.event.type === 'delete' ? { ...each, prev_kv: null } : each)),
      })),
  ),
  slip(
    'slip: replica reads without a probe',
    'a replica serves a linearizable range as a serializable one',
    'a read sees every write that was acknowledged before it',
    () => ({
      replica: (replica) => {
        const read = replica.read.bind(replica);
        replica.read = (request, limit) =>
          read(
            request.op === 'kv.range' ? { ...request, body: { ...request.body, serializable: true } } : request,
            limit,
          );
      },
    }),
  ),
  slip(
    'slip: replica acknowledges early',
    "a replica passes a write's response on before its copy has the write",
    'a replica has a write before it acknowledges it',
    () => ({
      replica: (replica) => {
        const awaitCopy = replica.awaitCopy.bind(replica);
        replica.awaitCopy = (header, changed, limit) =>
          changed.length > 0 ? Promise.resolve() : awaitCopy(header, changed, limit);
      },
    }),
  ),
  slip(
    'slip: replica keeps expired keys',
    'a replica does not store the deletions of an expired lease',
    EVERY_REVISION,
    () => ({
      replica: (_replica, store) => {
        const apply = store.apply.bind(store);
        store.apply = (revisions, ...rest) =>
          apply(
            revisions.filter(({ events }) => events[0]?.cause !== 'lease expired'),
            ...rest,
          );
      },
    }),
  ),
  slip(
    'slip: heartbeat forgets who is behind',
    'a heartbeat speaks for watchers that are still catching up',
    EVERY_REVISION,
    () =>
      withHandlers((handlers) => ({
        watching: (stream, ...rest) => {
          const send: typeof stream.send = ({ heartbeat, ...message }) =>
            stream.send({ ...message, heartbeat: heartbeat && { ...heartbeat, behind: [] } });
          return handlers.watching(replace(stream, { send }), ...rest);
        },
      })),
  ),
  slip('slip: responses of a batch swapped', "two ranges of one message get each other's response", READ, () =>
    withHandlers((handlers) => ({
      received: (requests) => {
        const [first, second] = requests.filter(({ request }) => request.op === 'kv.range');
        if (first !== undefined && second !== undefined) {
          const { request } = first;
          first.request = second.request;
          second.request = request;
        }
        handlers.received(requests);
      },
    })),
  ),
];
