/** etcd's Maintenance.Snapshot: streams the file that a member writes, no faster than the client reads. */
import { errorOf, QuorateError } from '../../../common/api/errors.js';
import { limits } from '../../../common/limits.js';
import type { ResultBody } from '../../../common/operations/registry.js';
import {
  BLOB_BYTES,
  type Download,
  isOptional,
  OPTIONAL_MS,
  openDownload,
  type SendRequest,
} from '../../../common/operations/snapshot-download.js';
import { STORAGE_VERSION } from '../../../common/operations/status.js';
import type { Request } from '../../ports/client-api.js';
import { resultOf, type ServiceContext } from '../service-context.js';
import type { Streaming, StreamMethod } from '../service-types.js';
import { asQuorateError } from '../status-codes.js';

const HASH_BYTES = 32;

export const snapshotMethod =
  (context: ServiceContext, isLearner: () => boolean): StreamMethod =>
  (streaming) => {
    const { clock, member } = context;
    const closed = new AbortController();
    let started = false;
    let resume = (): void => undefined;
    const drained = async (): Promise<void> => {
      const timer = clock.setTimeout(() => streaming.end(stalledError()), limits.backup_idle_ms);
      await new Promise<void>((resolve) => (resume = resolve));
      clock.clearTimeout(timer);
      closed.signal.throwIfAborted();
    };
    const start = (): void => {
      if (started) return;
      started = true;
      // As in etcd, a learner gives its own state. It serves no linearizable reads.
      const source = { clock, member: member ?? undefined, serializable: isLearner() };
      openDownload(senderOf(context, streaming, closed.signal), source)
        .then((download) => sendFile(download, streaming, drained), explainUnavailable)
        .then(
          () => streaming.end(),
          (error: unknown) => streaming.end(asQuorateError(error)),
        );
    };
    return {
      received: start,
      // A JSON request may have an empty body.
      finished: start,
      drained: () => resume(),
      closed: () => {
        closed.abort(errorOf('Canceled'));
        resume();
      },
    };
  };

const senderOf =
  ({ cluster }: ServiceContext, { principal }: Streaming, signal: AbortSignal): SendRequest =>
  async (op, body, member) => {
    if (!isOptional(op)) signal.throwIfAborted();
    const timeout_ms = isOptional(op) ? OPTIONAL_MS : limits.request_timeout_ms;
    const answered = await cluster.request({ op, body } as Request, { principal, member, timeout_ms });
    return resultOf<Request['op']>(answered, op) as ResultBody<typeof op>;
  };

/** As in etcd, `remaining_bytes` does not count the SHA-256, which is the last message. */
async function sendFile({ file, chunks }: Download, streaming: Streaming, drained: () => Promise<void>): Promise<void> {
  let remaining_bytes = file.size_bytes - HASH_BYTES;
  for await (const chunk of chunks()) {
    for (let at = 0; at < chunk.length;) {
      const blob = chunk.subarray(at, at + (Math.min(BLOB_BYTES, remaining_bytes) || HASH_BYTES));
      at += blob.length;
      remaining_bytes = Math.max(0, remaining_bytes - blob.length);
      if (!streaming.send({ ...(remaining_bytes > 0 && { remaining_bytes }), blob, version: STORAGE_VERSION }))
        await drained();
    }
  }
}

/** The request was retried already. After `Unavailable`, etcdctl would go on retrying for minutes. */
function explainUnavailable(error: unknown): never {
  if (!(error instanceof QuorateError) || error.code !== 'Unavailable') throw error;
  throw new QuorateError(
    'FailedPrecondition',
    `quorate: the snapshot failed (${error.message}); if the cluster has lost its quorum, use ` +
      'quoratectl snapshot save --serializable',
  );
}

const stalledError = (): QuorateError =>
  new QuorateError('Aborted', `quorate: snapshot timed out: nothing was read for ${limits.backup_idle_ms / 1_000} s`);
