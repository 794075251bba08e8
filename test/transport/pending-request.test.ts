/** What the log shows of a request, what it is charged, and the order in which it ends. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requestFields } from '../../actors/shared/services/request-log.js';
import { errorOf } from '../../common/api/errors.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import { RequestTrace } from '../../common/api/trace.js';
import { fromText } from '../../common/base/bytes.js';
import { type Answer, onFinished, type PendingRequest, respond, subrequest } from '../../transport/ports/client-api.js';
import { answerCost } from '../../transport/ports/message-size.js';

test('the events of kv.history are rows in the log, but cost only their bytes', () => {
  const event = { kv: { key: fromText('k'), value: fromText('vv') } };
  const answer = { ok: true, result: { op: 'kv.history', body: { events: [event, event] } } } as unknown as Answer;
  const trace = new RequestTrace({ now_ms: () => 0 });
  const fields: Record<string, unknown> = requestFields({ op: 'kv.history', origin: '', trace, answer }, trace.end(0));
  assert.equal(fields.response_count, 2);
  assert.equal(answerCost(answer), 6);
});

test('a request ends with its hooks, the latest first, then its response, then the rate gate', () => {
  const steps: string[] = [];
  const pending: PendingRequest = {
    request: { op: 'lease.list', body: {} },
    principal: ANONYMOUS,
    id: null,
    timeout_ms: 1_000,
    term: null,
    answer: () => void steps.push('response'),
    afterResponse: () => void steps.push('rates'),
  };
  onFinished(pending, () => void steps.push('first'));
  onFinished(pending, () => void steps.push('second'));
  const failed = { ok: false, error: errorOf('Timeout') } as const;
  const read = subrequest(pending, pending.request, () => void steps.push('subrequest'));
  respond(read, failed);
  respond(pending, failed);
  assert.deepEqual(steps, ['subrequest', 'second', 'first', 'response', 'rates']);
});
