/** The callers by name. A caller works until the round's signal aborts, and writes what it sees into the record. */
import type { Round } from '../round.js';
import { fillLog } from './ballast.js';
import { writeDocuments } from './documents.js';
import { callKeysOverGrpc, readAtEachEndpoint } from './keys-over-grpc.js';
import { callKeysOverNats } from './keys-over-nats.js';
import { runLoops } from './loops.js';
import { compactRegularly, measureResources, readAtReplicas, runDoctor } from './operator.js';
import { contendForLock, holdLeases, useQueue } from './recipes.js';
import { callWithinLimits, flood } from './tenants.js';

export const callers = {
  'keys over NATS': callKeysOverNats,
  'keys over gRPC': callKeysOverGrpc,
  readers: readAtEachEndpoint,
  documents: writeDocuments,
  ballast: fillLog,
  leases: holdLeases,
  lock: contendForLock,
  queue: useQueue,
  loops: runLoops,
  'quiet tenant': callWithinLimits,
  'flooding tenant': flood,
  doctor: runDoctor,
  compactions: compactRegularly,
  'reads at replicas': readAtReplicas,
  measurements: measureResources,
} satisfies Record<string, (round: Round) => Promise<void>>;

export type CallerName = keyof typeof callers;
