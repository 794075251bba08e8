/** Parts of a node, broken, for the variants of the cluster. */
import { decodeCommand, encodeCommand } from '../../../common/formats/codec.js';
import type { RequestId } from '../../../common/api/store-types.js';
import { errors, QuorateError } from '../../../common/api/errors.js';
import type { ClusterId, Revision, SnapshotMark } from '../../../common/raft-types.js';
import type { NodePorts } from '../../../actors/shared/ports.js';
import { wholeBatch } from '../../../store/engine/batch-pages.js';
import { journalPrefix, requestsPrefix } from '../../../store/rows/keys.js';
import { TERMINATORS } from '../../../store/log/log-tail.js';
import { FRAME_HEAD, frameAt, payloadOf } from '../../../store/log/log-frames.js';
import { decodeSegmentHead, LOG_DIRECTORY } from '../../../store/log/log-segments.js';
import type { AppliedEntry, KvStore, LogStore } from '../../../store/ports.js';
import type { Disk, EngineFactory, EngineWrite } from '../../../store/engine/ports.js';
import type { Answer, PendingRequest, ClientApi, ClientApiHandlers } from '../../../transport/ports/client-api.js';
import { withEngine } from '../../store/engine/with-engine.js';
import { replace } from '../../model/replace.js';

/** The log's files are written and never synced. */
export const unsyncedLog = (disk: Disk): Disk =>
  replace(disk, {
    open: async (path) => {
      const file = await disk.open(path);
      if (!path.startsWith(`${LOG_DIRECTORY}/`)) return file;
      return replace(file, { sync: () => Promise.resolve(), writeSynced: (bytes, at) => file.write(bytes, at) });
    },
  });

/** Nothing is ever synced. */
export const unsynced = (engines: EngineFactory): EngineFactory =>
  withEngine(engines, (engine) => replace(engine, { write: (batch) => engine.write(batch, false) }));

/** Request records are not written. */
export const forgetRequests = (engines: EngineFactory): EngineFactory =>
  withEngine(engines, (engine) =>
    replace(engine, {
      write: async (batch, sync) =>
        engine.write(
          (await wholeBatch(batch)).filter((write) => write.key[0] !== requestsPrefix.charCodeAt(0)),
          sync,
        ),
    }),
  );

/** The store sees other request ids than the log holds. */
export const withRequest = (kv: KvStore, change: (id: RequestId) => RequestId | null): KvStore =>
  replace(kv, {
    apply: (entries) =>
      kv.apply(
        entries.map((entry) => {
          if (entry.kind !== 'command') return entry;
          const command = decodeCommand(entry.data);
          if (command.request === null) return entry;
          return { ...entry, data: encodeCommand({ ...command, request: change(command.request) }) };
        }),
      ),
  });

/** Serializable ranges go straight to the store. */
export function answerLocally({ clientApi, kv }: NodePorts): ClientApi {
  const answered = (ask: PendingRequest): boolean => {
    const { op, body } = ask.request;
    if (op !== 'kv.range' || !body.serializable) return false;
    const { revision } = kv.flushed;
    Promise.resolve(kv.range({ ...body, revision: body.revision || revision })).then(
      (found) => {
        const result = { ...found, revision: revision as Revision };
        const header = { cluster_id: 0n, member_id: 0n, revision, raft_term: 0, raft_index: 0 };
        ask.answer({ ok: true, header: header as never, result: { op, body: result } });
      },
      (error: unknown) => {
        if (error instanceof QuorateError) ask.answer({ ok: false, error });
        else throw error;
      },
    );
    return true;
  };
  return replace(clientApi, {
    open: (self, handlers) =>
      clientApi.open(self, {
        ...handlers,
        received: (requests) => handlers.received(requests.filter((ask) => !answered(ask))),
      }),
  });
}

/* ---- the state and its log ------------------------------------------------------------------------------------- */

/** The link with the applied index is written in a batch of its own, ahead of the data. */
export const splitBatches = (engines: EngineFactory): EngineFactory =>
  withEngine(engines, (engine) =>
    replace(engine, {
      write: async (given, sync) => {
        const batch = await wholeBatch(given);
        const isLink = ({ key }: EngineWrite): boolean => key[0] === journalPrefix.charCodeAt(0);
        const links = batch.filter(isLink);
        if (links.length > 0 && links.length < batch.length) await engine.write(links, sync);
        await engine.write(links.length < batch.length ? batch.filter((write) => !isLink(write)) : batch, sync);
      },
    }),
  );

/** The directory of a received state is made current by one record, the log's start moved by another. */
export const installInTwoSteps = (log: LogStore): LogStore =>
  replace(log, {
    install: async (mark, stateDirectory, cluster) => {
      await log.install(log.start, stateDirectory, cluster);
      await log.install(mark, stateDirectory, cluster);
    },
  });

/** The log's files seem to end at the first broken batch: what was written after it is not looked for. */
export const holesAreTorn = (disk: Disk): Disk =>
  replace(disk, {
    read: async (path) => {
      const content = await disk.read(path);
      if (content === undefined || !path.startsWith(`${LOG_DIRECTORY}/`)) return content;
      const bytes = Buffer.from(content);
      let at = decodeSegmentHead(bytes, path)?.end ?? bytes.length;
      for (let frame = frameAt(bytes, at); frame !== undefined; frame = frameAt(bytes, at)) {
        if (payloadOf(bytes, at, frame) === undefined) break;
        at += FRAME_HEAD + frame.length;
      }
      bytes.fill(0, at)[at] = TERMINATORS.whole;
      return Uint8Array.from(bytes);
    },
  });

/** The membership is what the state has of it; what the log says after that is not looked at. */
export function membershipOfState(ports: NodePorts): NodePorts {
  let known: SnapshotMark | null = null;
  const look = async <T>(opened: T): Promise<T> => {
    const source = await ports.kv.snapshot(0n as ClusterId, '');
    known = source.mark;
    await source.close();
    return opened;
  };
  return {
    ...ports,
    kv: replace(ports.kv, { open: async (directory, check) => look(await ports.kv.open(directory, check)) }),
    log: replace(ports.log, {
      open: async () => {
        const state = await ports.log.open();
        return {
          ...state,
          get configurations() {
            return known === null || known.index === 0 ? state.configurations : [known];
          },
        };
      },
    }),
  };
}

/** A compaction is held against the state before the request is looked up. */
export const stateFirst = (kv: KvStore): KvStore =>
  replace(kv, {
    apply: async (entries) => {
      const { compact_revision, revision } = kv.status;
      const decided = await kv.apply(entries);
      return decided.map((one, i): AppliedEntry => {
        const entry = entries[i];
        if (entry?.kind !== 'command') return one;
        const { operation } = decodeCommand(entry.data);
        if (operation.type !== 'compact' || operation.revision > compact_revision) return one;
        return { ...one, result: { type: 'error', error: 'Compacted', revision } };
      });
    },
  });

/* ---- requests -------------------------------------------------------------------------------------------------- */

const withRequests = (clientApi: ClientApi, change: (ask: PendingRequest) => PendingRequest): ClientApi =>
  replace(clientApi, {
    open: (self, handlers) =>
      clientApi.open(self, {
        ...handlers,
        received: (requests) => handlers.received(requests.map((ask) => change(ask))),
      }),
  });

const isNotLeader = (answer: Answer): boolean => !answer.ok && answer.error.message === errors.NotLeader.message;

/** "Not leader" is said in words that settle a request. */
export const finalRefusals = (clientApi: ClientApi): ClientApi =>
  withRequests(clientApi, (ask) => ({
    ...ask,
    answer: (answer) =>
      ask.answer(
        isNotLeader(answer)
          ? { ok: false, error: new QuorateError('FailedPrecondition', 'quorate: refused, nothing was done') }
          : answer,
      ),
  }));

/** Requests refused or lost in one term are kept, and submitted again when the member leads again. */
export function askAgainInNextTerm(clientApi: ClientApi): ClientApi {
  const held: PendingRequest[] = [];
  let handlers: ClientApiHandlers | null = null;
  const hold = (ask: PendingRequest): PendingRequest => ({
    ...ask,
    answer: (answer) => {
      const lost = !answer.ok && answer.error.message === errors.LeaderChanged.message;
      if (ask.term !== null && (lost || isNotLeader(answer))) held.push(ask);
      else ask.answer(answer);
    },
  });
  return replace(clientApi, {
    open: (self, given) => {
      handlers = given;
      return clientApi.open(self, { ...given, received: (requests) => given.received(requests.map(hold)) });
    },
    lead: (term) => {
      clientApi.lead(term);
      handlers?.received(held.splice(0).map((ask) => ({ ...ask, term })));
    },
  });
}
