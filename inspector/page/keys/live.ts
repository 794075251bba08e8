/**
 * Keeps the key browser current. It polls the store's revision, and reloads the visible data when that changes. A watch
 * would carry every written value. Polling costs the same at any write rate, and has no position to lose.
 */
import { createContext, useContext, useEffect, useRef, useState } from 'react';
import type { CallName, KeyAnswer, KeyFailure, RequestOf, ResultOf, StoreStatus } from '../../keys/protocol.js';
import { order } from '../orders.js';
import { fetchWithToken } from '../route.js';

const rest_ms = { least: 450, most: 5_000 };
/** The time that components get to start their reads. */
const render_ms = 50;
const answer_ms = { status: 8_000, other: 30_000 };

export async function call<Name extends CallName>(
  name: Name,
  request: RequestOf<Name>,
): Promise<KeyAnswer<ResultOf<Name>>> {
  const body = { ...request, id: crypto.getRandomValues(new Uint8Array(16)).toHex() };
  const answer = await order<KeyAnswer<ResultOf<Name>>>(fetchWithToken, `keys/${name}`, body, {
    signal: AbortSignal.timeout(answer_ms[name === 'status' ? 'status' : 'other']),
  });
  return answer.ok ? answer : { code: 'Unavailable', ...answer };
}

/** The last result stays when a later read fails. */
export interface Reading<Result> {
  readonly result?: Result | undefined;
  readonly failure?: KeyFailure;
}

export const updated = <Result>(before: Reading<Result>, answer: KeyAnswer<Result>): Reading<Result> =>
  answer.ok ? { result: answer.result } : { result: before.result, failure: answer };

export interface Live extends StoreStatus {
  /** Counts the answered polls. */
  readonly polls: number;
}

export const LiveContext = createContext<Live | null>(null);

export function useLive(): Live {
  const live = useContext(LiveContext);
  if (live === null) throw new Error('useLive is called outside LiveContext');
  return live;
}

/** The reads that `useRead` has in flight, except retries. The next poll waits for them. */
const refreshes = new Set<Promise<unknown>>();
let isPollDue = false;
let polls = 0;

/** Shows the user's own write without waiting for the next poll. */
export function pollNow(): void {
  isPollDue = true;
}

/** Waits for `for_ms`, or until `isOver`. It waits on animation frames, so a hidden tab stops polling. */
export async function rest(for_ms: number, isOver = () => isPollDue): Promise<void> {
  const until_ms = performance.now() + for_ms;
  while (!isOver() && performance.now() < until_ms) await new Promise(requestAnimationFrame);
}

export function usePolling(): Reading<Live> {
  const [reading, setReading] = useState<Reading<Live>>({});
  useEffect(() => {
    let isOver = false;
    const poll = async (): Promise<void> => {
      while (!isOver) {
        isPollDue = false;
        const sent_ms = performance.now();
        const status = await call('status', {});
        if (status.ok) polls += 1;
        const answer = status.ok ? { ...status, result: { ...status.result, polls } } : status;
        setReading((before) => updated(before, answer));
        // Time spent waiting for a leader puts no load on the cluster, so it does not lengthen the pause.
        const began_ms = status.ok && !status.result.stale ? sent_ms : performance.now();
        await rest(render_ms);
        await Promise.all(refreshes);
        // Poll less often if the cluster is busy or access is denied, because NATS logs each denied request.
        const isDenied = !status.ok && status.code === 'PermissionDenied';
        const wanted_ms = isDenied ? rest_ms.most : 3 * (performance.now() - began_ms);
        await rest(Math.min(rest_ms.most, Math.max(rest_ms.least, wanted_ms)));
      }
    };
    void poll();
    // A new URL may contain a token.
    addEventListener('hashchange', pollNow);
    return () => {
      isOver = true;
      removeEventListener('hashchange', pollNow);
    };
  }, []);
  return reading;
}

const lastingCodes = ['PermissionDenied', 'Unimplemented', 'InvalidArgument', 'OutOfRange'];

/**
 * Reads when the request or `version` changes, and retries a temporary failure at the next poll. Only one read runs at
 * a time, so responses cannot overtake each other. The result includes the request that it belongs to.
 */
export function useRead<Name extends CallName>(name: Name, request: RequestOf<Name>, version: number) {
  const live = useLive();
  const [reading, setReading] = useState<Reading<ResultOf<Name> & { readonly request: RequestOf<Name> }>>({});
  const last = useRef({ wanted: '', polls: 0, isBusy: false });
  const wanted = JSON.stringify([request, version, live.clusterId]);
  // This runs after every render: a finished read causes a render, which starts the next read if one is wanted.
  useEffect(() => {
    const { failure } = reading;
    const isRetry = failure !== undefined && !lastingCodes.includes(failure.code) && last.current.polls !== live.polls;
    if (last.current.isBusy || (last.current.wanted === wanted && !isRetry)) return;
    last.current = { wanted, polls: live.polls, isBusy: true };
    const done = call(name, request).then((answer) => {
      refreshes.delete(done);
      last.current.isBusy = false;
      setReading((before) => updated(before, answer.ok ? { ok: true, result: { ...answer.result, request } } : answer));
    });
    if (!isRetry) refreshes.add(done);
  });
  return reading;
}
