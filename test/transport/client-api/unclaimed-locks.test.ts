/** Which lease a member revokes, for each kind of request for a lock and each fate of its answer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { EMPTY, fromText } from '../../../common/base/bytes.js';
import { limits } from '../../../common/limits.js';
import type { ResponseSession, Sessions } from '../../../transport/client-api/sessions.js';
import type { RequestHandlerOptions, RequestMessage, SessionMessage } from '../../../transport/client-api/types.js';
import { releasingUnclaimed } from '../../../transport/client-api/unclaimed-locks.js';
import type { Answer, PendingRequest, Request } from '../../../transport/ports/client-api.js';
import { DECLINED, NO_HEADERS } from '../../../transport/wire/codec.js';
import { manualClock } from '../../client/manual-clock.js';
import { only } from '../../model/replace.js';
import { collectingInto } from './collecting-handlers.js';

const LEASE = 7n;
const BARE: SessionMessage = { body: EMPTY, header: () => '', reply: () => true };
const decline = (session?: ResponseSession) => session?.gone({ ...BARE, header: (name) => DECLINED.get(name) ?? '' });

interface Fate {
  /** The caller certainly does not know that it holds the lock. */
  readonly isLost: boolean;
  /** What follows the sending. Null: the answer cannot be sent. */
  readonly follows: ((session?: ResponseSession) => void) | null;
}

const fates: Readonly<Record<string, Fate>> = {
  'cannot be sent': { isLost: true, follows: null },
  'is declined': { isLost: true, follows: decline },
  'is declined twice': { isLost: true, follows: (session) => [session, session].forEach(decline) },
  'reaches nobody': { isLost: true, follows: (session) => session?.gone({ ...BARE, isNoResponders: () => true }) },
  'gets no reply': { isLost: false, follows: () => undefined },
  'gets a reply that may be foreign': { isLost: false, follows: (session) => session?.gone(BARE) },
  'is acknowledged, and its duplicate declined': {
    isLost: false,
    follows: (session) => {
      session?.receive(EMPTY);
      decline(session);
    },
  },
};

const results = [
  { op: 'lock.lock', body: { lease: LEASE } },
  { op: 'election.campaign', body: { leader: { lease: LEASE } } },
];

async function revokedAfter({ follows }: Fate, result: (typeof results)[number], lease: bigint) {
  const clock = manualClock();
  const received: PendingRequest[] = [];
  const sessions: Sessions = new Map();
  const handlers = collectingInto(received);
  const options = only<RequestHandlerOptions>({ clock, handlers, sessionName: () => 'name', probeUnused: () => true });
  const reply = (): boolean => follows !== null;
  const message: RequestMessage = { ...BARE, body: fromText('{}'), endpoint: 'batch', term: null, reply };
  const caller = { request: { op: result.op, body: { lease } } as Request, principal: ANONYMOUS };
  const releasing = releasingUnclaimed(options, sessions, message, caller, { ok: true, result } as Answer);
  (releasing ?? message).reply(EMPTY, NO_HEADERS);
  follows?.(sessions.get('name'));
  await clock.pass(2 * limits.request_timeout_ms);
  assert.equal(sessions.size, 0);
  return received.map(({ request }) => request);
}

for (const [name, fate] of Object.entries(fates)) {
  const outcome = fate.isLost ? 'only a lease that the member has granted' : 'no lease';
  test(`[safety] if the answer ${name}, ${outcome} is revoked`, async () => {
    const revocation = { op: 'lease.revoke', body: { id: LEASE } };
    for (const result of results) {
      assert.deepEqual(await revokedAfter(fate, result, 0n), fate.isLost ? [revocation] : []);
      assert.deepEqual(await revokedAfter(fate, result, LEASE), []);
    }
  });
}
