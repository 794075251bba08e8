/**
 * Serves `watch.follow`, a long poll. The request reads the page after its cursor. If that has nothing new, it waits
 * in the watch hub until a write concerns it or its time is up, and reads again.
 *
 * The events always come from the store, and the hub only says when to look. So a needless wake-up costs a read, and
 * no event can be lost between two requests or two members. Each read checks the caller's permissions.
 */
import { asQuorateError, errorOf, isError } from '../../common/api/errors.js';
import type { Header } from '../../common/api/store-types.js';
import type { Clock } from '../../common/base/clock.js';
import type { Position } from '../../common/operations/timeline.js';
import type { Answer, PendingRequest, Request } from '../../transport/ports/client-api.js';
import { post, type System } from '../shared/messages/dispatch.js';
import type { FollowRequest, FollowResult } from '../requests/reads/follow-page.js';

export interface Followed {
  readonly ok: true;
  readonly header: Header;
  readonly result: { readonly op: 'watch.follow'; readonly body: FollowResult };
}

/** What differs between a member and a replica. */
export interface FollowSteps {
  /** Starts over if the cursor cannot be continued. `hasWaited`: the read is for new events, which no rate limits. */
  read(request: FollowRequest, hasWaited: boolean): Promise<Followed>;
  /** Resolves with a position up to which nothing after `revision` concerns the request. */
  wait(revision: number, wait_ms: number): Promise<Position>;
}

export async function follow(steps: FollowSteps, clock: Clock, request: FollowRequest): Promise<Followed> {
  const deadline_ms = clock.now_ms() + request.wait_ms;
  let followed = await steps.read(request, false);
  while (hasNothingNew(request, followed.result.body) && clock.now_ms() < deadline_ms) {
    const { cursor } = followed.result.body;
    const reached = await steps.wait(cursor.revision, deadline_ms - clock.now_ms());
    // An idle caller's cursor moves on, so that a compaction does not make it start over.
    const moved = reached.revision > cursor.revision ? { ...cursor, ...reached } : cursor;
    followed = await steps.read({ ...request, cursor: moved }, true);
  }
  return followed;
}

function hasNothingNew(request: FollowRequest, { reset, events }: FollowResult): boolean {
  const wasComplete = request.cursor?.rest === null;
  return wasComplete && !reset && events.length === 0;
}

/** Each read goes through the requests actor, like any other. */
export function followAtMember(system: System, clock: Clock, pending: PendingRequest<'watch.follow'>): void {
  const { principal, origin, request } = pending;
  const send = (step: Request, type: 'admit' | 'admitWithinRates'): Promise<Answer> =>
    new Promise((resolve, reject) => {
      if (system.get('requests') === undefined) throw errorOf('NoLeader');
      const answer = (given: Answer): void => (given.ok ? resolve(given) : reject(given.error));
      post(system, 'requests', { type, requests: [{ ...pending, request: step, answer }] });
    });
  const read = (body: FollowRequest, isFree: boolean) =>
    send({ op: 'watch.follow', body }, isFree ? 'admit' : 'admitWithinRates') as Promise<Followed>;
  const tryToContinue = (body: FollowRequest, isFree: boolean): Promise<Followed | null> =>
    read(body, isFree).catch((error: unknown) => {
      if (isError(error, 'Compacted')) return null;
      throw error;
    });
  const steps: FollowSteps = {
    read: async (body, hasWaited) => {
      const followed = await tryToContinue(body, hasWaited);
      if (followed !== null) return followed;
      // This member may only be behind the cursor. After a linearizable read it knows.
      await send({ op: 'kv.timeline', body: { timeline: 0, revision: 0 } }, 'admit');
      return (await tryToContinue(body, false)) ?? readFromStart(body);
    },
    wait: (revision, wait_ms) =>
      new Promise((resolve, reject) => {
        if (system.get('watchHub') === undefined) throw errorOf('NoLeader');
        const poll = { ranges: request.body.ranges, principal, origin, revision, wait_ms, resolve, reject };
        post(system, 'watchHub', { type: 'poll', poll });
      }),
  };
  /** A compaction may overtake even this read. That is no error of the caller's. */
  const readFromStart = async (body: FollowRequest): Promise<Followed> =>
    (await tryToContinue({ ...body, cursor: null }, false)) ?? readFromStart(body);
  follow(steps, clock, request.body).then(
    (followed) => pending.answer(followed),
    (error: unknown) => pending.answer({ ok: false, error: asQuorateError(error, 'Internal') }),
  );
}
