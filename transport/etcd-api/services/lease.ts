/** etcd's Lease service. Its TTLs are whole seconds, while Quorate's are milliseconds. */
import { errorOf } from '../../../common/api/errors.js';
import type { Value } from '../../../common/decoding/msgpack-decode.js';
import { writeLater } from '../../wire/long-lists.js';
import { ROWS_AT_ONCE } from '../../../common/api/sizes.js';
import { limits } from '../../../common/limits.js';
import { grantedSeconds } from '../../../common/fields/lease-fields.js';
import { type Service, type Streaming, type StreamListener, noopListener } from '../service-types.js';
import { type ServiceContext, resultOf } from '../service-context.js';
import { fromId, type Int64, toCount, toId } from '../int64.js';
import { asQuorateError } from '../status-codes.js';
import { Turn } from './ordered-responses.js';
import type { Message } from '../schema.js';
import { declaredMethods } from './declared-methods.js';

interface GrantMessage {
  readonly TTL: Int64;
  readonly ID: Int64;
}

interface LeaseMessage {
  readonly ID: Int64;
}

interface TimeToLiveMessage extends LeaseMessage {
  readonly keys: boolean;
}

const SECOND_MS = 1_000;
/** The most pending renewals of one stream. At this limit, the stream is not read until some are answered. */
const RENEWALS_MAX = 1_024;

export const leaseService = (context: ServiceContext): Service => ({
  name: 'etcdserverpb.Lease',
  unary: {
    LeaseGrant: async (message: GrantMessage, caller) => {
      const ttl_ms = readTtl(message.TTL);
      const answered = await context.request({ op: 'lease.grant', body: { id: toId(message.ID), ttl_ms } }, caller);
      const granted = resultOf(answered, 'lease.grant');
      return { header: context.header(answered.header), ID: fromId(granted.id), TTL: grantedSeconds(granted.ttl_ms) };
    },
    LeaseTimeToLive: async ({ ID, keys }: TimeToLiveMessage, caller) => {
      const answered = await context.request({ op: 'lease.timetolive', body: { id: toId(ID), keys } }, caller);
      const lease = resultOf(answered, 'lease.timetolive');
      const header = context.header(answered.header);
      if (lease.ttl_ms < 0) return { header, ID, TTL: -1 };
      const TTL = Math.floor(lease.ttl_ms / SECOND_MS);
      return {
        header,
        ID,
        TTL,
        grantedTTL: grantedSeconds(lease.granted_ttl_ms),
        keys: listOf(lease.keys, (key) => key),
      };
    },
    LeaseLeases: async (_message, caller) => {
      const answered = await context.request({ op: 'lease.list', body: {} }, caller);
      const { leases } = resultOf(answered, 'lease.list');
      return { header: context.header(answered.header), leases: listOf(leases, (id) => ({ ID: fromId(id) })) };
    },
    ...declaredMethods(context, 'Lease'),
  },
  streams: { LeaseKeepAlive: (streaming) => keepAlive(context, streaming) },
});

const listOf = <T>(items: readonly T[], write: (item: T) => unknown): unknown =>
  items.length > ROWS_AT_ONCE ? writeLater(items, write as (item: T) => Value) : items.map(write);

/** The node checks the TTL's limit. Only values that might not fit a double are refused here. */
function readTtl(seconds: Int64): number {
  if (toId(seconds) > BigInt(limits.lease_ttl_ms_max)) throw errorOf('LeaseTTLTooLarge');
  // As in etcd, a TTL of 0 or less is granted with the minimum.
  return Math.max(1, toCount(seconds) * SECOND_MS);
}

/** Renewals run concurrently, so that they can share a message to the cluster. Responses are sent in request order. */
function keepAlive(context: ServiceContext, streaming: Streaming): StreamListener {
  const turns: Turn[] = [];
  let open = 0;
  let finished = false;
  let full = false;
  const regulate = (): void => {
    if (full || open >= RENEWALS_MAX) streaming.pause();
    else streaming.resume();
  };
  const renew = async ({ ID }: LeaseMessage): Promise<Message> => {
    const answered = await context.request({ op: 'lease.keepalive', body: { ids: [toId(ID)] } }, streaming);
    const [lease] = resultOf(answered, 'lease.keepalive').leases;
    // 0: there is no such lease, which is not an error.
    return { header: context.header(answered.header), ID, TTL: grantedSeconds(lease?.ttl_ms ?? 0) };
  };
  const endIfDone = (): void => {
    if (finished && open === 0) streaming.end();
  };
  return {
    ...noopListener,
    received: (message: LeaseMessage) => {
      open++;
      regulate();
      const turn = new Turn(turns);
      const answer = (respond: () => void): void => {
        turn.run(() => {
          open--;
          respond();
          regulate();
          endIfDone();
        });
        turn.end();
      };
      renew(message).then(
        (renewed) =>
          answer(() => {
            full = !streaming.send(renewed);
          }),
        (error: unknown) => answer(() => streaming.end(asQuorateError(error))),
      );
    },
    drained: () => {
      full = false;
      regulate();
    },
    finished: () => {
      finished = true;
      endIfDone();
    },
  };
}
