/** Holds a response against the model at its revision. It is the same check at a member, a client and a replica. */
import { isError, type QuorateError } from '../../../common/api/errors.js';
import type { TxnRequest } from '../../../common/api/store-types.js';
import { changesNothing, isSerializable } from '../../../common/api/transactions.js';
import { EMPTY, NUL } from '../../../common/base/bytes.js';
import type { CommandBody } from '../../../common/operations/commands.js';
import type { RequestBody, ResultBody } from '../../../common/operations/registry.js';
import type { Answer, Request, Result } from '../../../transport/ports/client-api.js';
import { pairAt, range, step } from '../../model/kv-model.js';
import type { Truth } from './committed-log.js';
import { must } from './failure.js';
import { isSame, type StoreModel } from './store-model.js';
import { judgeEvents } from './watch-check.js';

/** A request, and how things stood when it was asked. */
export interface Asked {
  /** Who is asked. */
  readonly at: string;
  readonly request: Request;
  readonly asked_ms: number;
  /** The highest revision that any member had applied. A linearizable read sees it. */
  readonly committed: number;
}

/** Each result with the request that it belongs to. */
type Exchange = { [Op in Result['op']]: { op: Op; request: RequestBody<Op>; result: ResultBody<Op> } }[Result['op']];

const READ = 'a read shows the state of its revision';

export function judgeResponse(truth: Truth, asked: Asked, answer: Answer): void {
  if (!answer.ok) return judgeError(truth.model, asked, answer.error);
  if (!('result' in answer)) return;
  const { request, committed } = asked;
  const { result, header } = answer;
  const { model, promises } = truth;
  const facts = { ...asked, result };
  must(result.op === request.op, 'a response belongs to its request', facts);
  const revision = 'revision' in result.body ? result.body.revision : header.revision;
  must(revision <= model.now.revision, 'a response is of a revision that exists', facts);
  if (isLinearizable(request))
    must(revision >= committed, 'a read sees every write that was acknowledged before it', facts);

  const exchange = { op: request.op, request: request.body, result: result.body } as Exchange;
  switch (exchange.op) {
    case 'kv.range': {
      const expected = range(model.at(revision), exchange.request);
      return must(isSame(exchange.result, expected), READ, { ...facts, expected });
    }
    case 'kv.txn':
      return judgeCommand(model, { type: 'txn', txn: exchange.request }, exchange.result, facts);
    case 'kv.put':
      return judgeCommand(model, { type: 'put', put: exchange.request }, exchange.result, facts);
    case 'kv.delete':
      return judgeCommand(model, { type: 'delete', delete: exchange.request }, exchange.result, facts);
    case 'kv.history':
      return judgeKeyHistory(model, exchange.request, exchange.result, facts);
    case 'watch.history':
      return judgeHistory(model, exchange.request, exchange.result, facts);
    case 'lease.keepalive':
      must(
        isSame(
          exchange.result.leases,
          exchange.request.ids.map((id) => ({ id })),
        ),
        'a response belongs to its request',
        facts,
      );
      for (const { id, ttl_ms } of exchange.result.leases) {
        if (ttl_ms > 0) promises.renewed(id, ttl_ms, asked.asked_ms);
        else promises.reported(id, false, asked.asked_ms);
      }
      return;
    case 'lease.grant':
      return must([0n, exchange.result.id].includes(exchange.request.id), 'a response belongs to its request', facts);
    case 'lease.timetolive': {
      const { id, keys } = exchange.request;
      const exists = exchange.result.ttl_ms >= 0;
      promises.reported(id, exists, asked.asked_ms);
      if (keys && exists) judgeAttached(model, exchange.result, committed, facts);
      return;
    }
    case 'lease.list': {
      const listed = exchange.result.leases;
      const all = new Set([...listed, ...model.now.leases.keys()]);
      for (const id of all) promises.reported(id, listed.includes(id), asked.asked_ms);
      return;
    }
    default:
      return;
  }
}

function isLinearizable({ op, body }: Request): boolean {
  if (op === 'kv.range') return !body.serializable;
  if (op === 'kv.txn') return changesNothing(body) && !isSerializable(body);
  return op === 'kv.history' || op === 'watch.history';
}

function judgeError(model: StoreModel, asked: Asked, error: QuorateError): void {
  const { request, committed } = asked;
  if (request.op !== 'kv.range' && request.op !== 'watch.history') return;
  const wanted = request.op === 'kv.range' ? request.body.revision : Math.max(1, request.body.start_revision);
  const { compact_revision } = model.now;
  const facts = { ...asked, compact_revision, error: error.message };
  if (isError(error, 'Compacted')) {
    must(wanted > 0 && wanted < compact_revision, 'only what is compacted is refused as compacted', facts);
  }
  if (isError(error, 'FutureRev') && isLinearizable(request)) {
    must(wanted > committed, 'a read sees every write that was acknowledged before it', facts);
  }
}

type Facts = Record<string, unknown>;

/** The command either made its revision, or found it and changed nothing. */
function judgeCommand(model: StoreModel, command: CommandBody, result: { revision: number }, facts: Facts): void {
  const puts = command.type === 'put' ? [command.put] : command.type === 'txn' ? putsOf(command.txn) : [];
  // The leader adds the id of such a lease. The command is judged in the log.
  if (puts.some(({ ttl_ms }) => ttl_ms > 0)) return;
  const leases = new Map(puts.map(({ lease: id }) => [id, { id, ttl_ms: 0, remaining_ms: 0 }]));
  const steps = [result.revision, result.revision - 1].map((revision) =>
    step({ ...model.at(revision), leases }, command),
  );
  const decisions = steps.map(({ decision }) => decision);
  // Any put would get the same response at that revision, so its changes must be there too.
  const made = model.events([{ key: NUL, range_end: NUL }], result.revision - 1, result.revision);
  const fits = steps.some(
    ({ decision, events }) =>
      'body' in decision && isSame(result, decision.body) && (events.length === 0 || isSame(made, events)),
  );
  const isRead = command.type === 'txn' && changesNothing(command.txn);
  must(fits, isRead ? READ : 'the response to a write is what the model says', { ...facts, decisions });
}

function putsOf({ success, failure }: TxnRequest): readonly RequestBody<'kv.put'>[] {
  return [...success, ...failure].flatMap((each) => {
    if ('txn' in each) return putsOf(each.txn);
    return 'put' in each ? [each.put] : [];
  });
}

function judgeKeyHistory(
  model: StoreModel,
  request: RequestBody<'kv.history'>,
  page: ResultBody<'kv.history'>,
  facts: Facts,
): void {
  const { key, limit } = request;
  const oldest = pairAt(model.now, key, page.compact_revision)?.mod_revision ?? page.compact_revision;
  const all = model.events([{ key, range_end: EMPTY }], oldest - 1, request.revision || page.revision).toReversed();
  const length = Math.min(Math.max(1, page.events.length), limit || Infinity);
  const next_revision = all[length]?.kv.mod_revision ?? 0;
  const expected = { events: all.slice(0, length), next_revision, more: next_revision > 0 };
  must(isSame(page, expected), "a page of a key's history is what happened", { ...facts, expected });
}

function judgeHistory(
  model: StoreModel,
  request: RequestBody<'watch.history'>,
  page: ResultBody<'watch.history'>,
  facts: Facts,
): void {
  const span = {
    after: request.start_revision - 1,
    upTo: page.next_revision - 1,
    compacted: model.now.compact_revision,
  };
  judgeEvents(model, { ...request, filters: [] }, span, page.events, facts);
  must(page.more === page.next_revision <= page.revision, 'a page says whether there is more', facts);
}

/** The response has no revision of its own, so any since the question will do. */
function judgeAttached(
  model: StoreModel,
  { id, keys }: ResultBody<'lease.timetolive'>,
  from: number,
  facts: Facts,
): void {
  for (let revision = from; revision <= model.now.revision; revision++) {
    const attached = model.pairs([{ key: NUL, range_end: NUL }], revision).filter(({ lease }) => lease === id);
    if (
      isSame(
        keys,
        attached.map(({ key }) => key),
      )
    )
      return;
  }
  must(false, 'a lease lists the keys that are attached to it', facts);
}
