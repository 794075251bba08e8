/** etcd's Election service. */
import { proclaim, resign } from '../../../common/operations/lock-transactions.js';
import { errorOf, QuorateError } from '../../../common/api/errors.js';
import type { Service } from '../service-types.js';
import { contend, type ContendMessage, unmapped } from './lock-acquire.js';
import { type ServiceContext, resultOf } from '../service-context.js';
import { leaderOf, type NameMessage, observe } from './election-observer.js';
import { writePair } from './kv-responses.js';
import { type FieldBytes, fromId, type Int64, toBytes, toId, toNumber } from '../int64.js';

interface CampaignMessage extends ContendMessage {
  readonly value: FieldBytes;
}

interface LeaderKey {
  readonly name: FieldBytes;
  readonly key: FieldBytes;
  readonly rev: Int64;
  readonly lease: Int64;
}

interface ProclaimMessage {
  readonly leader: LeaderKey | null;
  readonly value: FieldBytes;
}

export const electionService = (context: ServiceContext): Service => ({
  name: 'v3electionpb.Election',
  unary: {
    Campaign: unmapped(async (message: CampaignMessage, caller) => {
      const { name } = message;
      const queued = await contend(context, message, toBytes(message.value), caller);
      const leader = { name, key: queued.key, rev: queued.revision, lease: fromId(queued.lease) };
      return { header: context.header(queued.header), leader };
    }),
    Proclaim: unmapped(async ({ leader, value }: ProclaimMessage, caller) => {
      const proof = readLeader(leader);
      const body = proclaim(proof, toBytes(value), proof.lease || undefined);
      const answered = await context.request({ op: 'kv.txn', body }, caller);
      if (!resultOf(answered, 'kv.txn').succeeded) throw errorOf('ElectionNotLeader');
      return { header: context.header(answered.header) };
    }),
    Leader: unmapped(async ({ name }: NameMessage, caller) => {
      const { answered, leader } = await leaderOf(context, toBytes(name), caller);
      if (leader === undefined) throw errorOf('ElectionNoLeader');
      return { header: context.header(answered.header), kv: writePair(leader) };
    }),
    Resign: unmapped(async ({ leader }: ProclaimMessage, caller) => {
      const answered = await context.request({ op: 'kv.txn', body: resign(readLeader(leader)) }, caller);
      return { header: context.header(answered.header) };
    }),
  },
  streams: { Observe: (streaming) => observe(context, streaming) },
});

function readLeader(leader: LeaderKey | null) {
  if (leader === null) throw new QuorateError('Unknown', '"leader" field must be provided');
  return { key: toBytes(leader.key), rev: toNumber('rev', leader.rev), lease: toId(leader.lease) };
}
