/** Watchers of both APIs, at the center and at the replicas. One that is cancelled begins anew, as a program would. */
import type { Client } from '../../../../client/index.js';
import { pause } from '../../../../server/system/clock.js';
import { changeOf, modelKv } from '../ledger.js';
import { PAUSE_AFTER_FAILURE_MS } from '../patience.js';
import { APPS, DOCUMENTS, type Watch } from '../record.js';
import type { Round } from '../round.js';
import { until } from '../../../support/until.js';
import { endpointsOf, GrpcClient, type GrpcKv, kvOfGrpc, rangeOf, type WithHeader } from './grpc.js';

/** The type `PUT` of an event. */
const PUT = 0;

interface WatchResponse extends WithHeader {
  readonly canceled: boolean;
  readonly cancel_reason: string;
  readonly compact_revision: number;
  readonly events: readonly { readonly type: number; readonly kv: GrpcKv }[];
}

/** Fills a watch until it has an error, or until the signal aborts. */
type Follow = (watch: Watch, signal: AbortSignal) => Promise<void>;

export interface Watchers {
  /** Waits until each watcher has this revision, which must have changed a document, and ends them. */
  finish(revision: number): Promise<void>;
}

/** `stopped` aborts if the run ends before `finish` is called. */
export async function startWatchers(round: Round, stopped: AbortSignal): Promise<Watchers> {
  const { deployment, record } = round;
  const ending = new AbortController();
  const signal = AbortSignal.any([ending.signal, stopped]);
  const current = new Map<string, Watch>();
  const keepWatching = async (watcher: string, prefix: string, follow: Follow): Promise<void> => {
    let after = record.first.revision;
    while (!signal.aborted) {
      const watch: Watch = { watcher, prefix, after, upTo: after, changes: [], error: '' };
      record.watches.push(watch);
      current.set(watcher, watch);
      await follow(watch, signal);
      await pause(100);
      after = round.ledger.revision;
    }
  };
  const running: Promise<void>[] = [];
  const clients: Client[] = [];
  for (const place of deployment.places) {
    const client = await deployment.connectAt(place);
    clients.push(client);
    for (const prefix of [APPS, DOCUMENTS]) {
      running.push(keepWatching(`${prefix} at ${place.name}`, prefix, followOverNats(client)));
    }
  }
  for (const prefix of [APPS, DOCUMENTS])
    running.push(keepWatching(`${prefix} over gRPC`, prefix, followOverGrpc(round)));
  return {
    finish: async (revision) => {
      for (const name of current.keys()) {
        await until(
          `the watcher of ${name} has revision ${revision}`,
          () => (current.get(name)?.upTo ?? 0) >= revision,
        );
      }
      ending.abort();
      await Promise.all(running);
      await Promise.all(clients.map((client) => deployment.disconnect(client)));
    },
  };
}

/** The TypeScript client resumes by itself. */
function followOverNats(client: Client): Follow {
  return async (watch, signal) => {
    const options = { prefix: true, startRevision: watch.after + 1, signal };
    try {
      for await (const { header, events } of client.watch(watch.prefix, options)) {
        for (const { type, kv } of events) watch.changes.push(changeOf(type, modelKv(kv)));
        watch.upTo = Math.max(watch.upTo, header.revision);
      }
    } catch (error) {
      if (!signal.aborted) watch.error = String(error);
    }
  };
}

/** Like etcd's client, it resumes a broken stream after its last event, at any member or replica. */
function followOverGrpc({ deployment, chance }: Round): Follow {
  const followStream = async (client: GrpcClient, watch: Watch, signal: AbortSignal): Promise<void> => {
    const stream = await client.watch<WatchResponse>(chance.pick(endpointsOf(deployment)));
    const cancel = (): void => stream.cancel();
    // A stream that is cancelled reports an error, also after the loop has left it.
    stream.on('error', () => undefined);
    signal.addEventListener('abort', cancel);
    try {
      signal.throwIfAborted();
      stream.write({ create_request: { ...rangeOf(watch.prefix), start_revision: watch.upTo + 1 } });
      for await (const response of stream) {
        takeResponse(watch, response as WatchResponse);
        if (watch.error !== '') return;
      }
    } finally {
      signal.removeEventListener('abort', cancel);
      cancel();
    }
  };
  return async (watch, signal) => {
    const client = new GrpcClient();
    while (watch.error === '' && !signal.aborted) {
      await followStream(client, watch, signal).catch(() => pause(PAUSE_AFTER_FAILURE_MS));
    }
    client.close();
  };
}

function takeResponse(watch: Watch, { events, canceled, cancel_reason, compact_revision }: WatchResponse): void {
  for (const { type, kv } of events) {
    watch.changes.push(changeOf(type === PUT ? 'put' : 'delete', kvOfGrpc(kv)));
    watch.upTo = Math.max(watch.upTo, kv.mod_revision);
  }
  if (canceled) watch.error = compact_revision > 0 ? `compacted at ${compact_revision}` : `cancelled: ${cancel_reason}`;
}
