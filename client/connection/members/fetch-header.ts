/** Asks a member for nothing but a response's header, which has its term and log index. */
import { NUL } from '../../../common/base/bytes.js';
import type { Header } from '../../../common/api/store-types.js';
import type { Request } from '../../../transport/ports/client-api.js';
import { decodeBatchAnswers, encodeBatch } from '../../../transport/wire/batch.js';
import { decodeAnswer, encodeRequest, headerNames } from '../../../transport/wire/codec.js';
import { rangeRequest } from '../../convert/requests.js';
import type { ConnectionState } from '../state.js';

/** Every version answers this read from memory, to any user, and counts it against no limit. */
const HEADER_READ: Request = {
  op: 'kv.range',
  body: rangeRequest(NUL, { limit: 1, keysOnly: true, serializable: true }),
};

/** Undefined if the member refuses, or belongs to another cluster. Rejects without a response that can be decoded. */
export async function fetchHeader(
  state: ConnectionState,
  subject: string,
  timeout_ms: number,
): Promise<Header | undefined> {
  const { link, client, clusterHeader } = state;
  const isBatched = !subject.endsWith('.kv.range');
  const request = isBatched
    ? encodeBatch({ client, requests: [{ number: 0, since: 0, request: HEADER_READ }] }, 'msgpack')
    : encodeRequest(HEADER_READ, 'msgpack');
  const headers = new Map<string, string>([[headerNames.timeoutMs, String(timeout_ms)]]);
  if (clusterHeader !== '') headers.set(headerNames.clusterId, clusterHeader);
  const { body } = await link.request(subject, request, headers, timeout_ms);
  const answer = isBatched
    ? decodeBatchAnswers(body, () => 'kv.range').answers[0]?.answer
    : decodeAnswer('kv.range', body);
  if (!answer?.ok) return undefined;
  return state.clusterId === null || answer.header.cluster_id === state.clusterId ? answer.header : undefined;
}
