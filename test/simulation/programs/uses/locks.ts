/** Programs contend for a mutex, a reader-writer lock, a semaphore and a leadership, also with themselves. */
import type { Election, Exclusive, Lock, Session, Tick } from '../../../../client/index.js';
import { isError } from '../../../../common/api/errors.js';
import { must } from '../../checks/failure.js';
import { type Change, textOf } from '../key-history.js';
import { Mistake, type Program } from '../program.js';
import { isForced, lifeOf, type Scene, type Use } from '../scene.js';
import { aFewTimes, Holds, stumble, type Won } from './holds.js';

type Queue = Pick<Won, 'prefix' | 'rivals' | 'places'>;

const STEP_MS = 40;
const PERMITS = 2;

/** Takes the lock in one of the ways that it offers, works, and releases it. */
async function takeTurn(program: Program, session: Session, holds: Holds, lock: Lock, queue: Queue): Promise<void> {
  const { chance } = program;
  if (chance.happens(0.5)) {
    const held = await waitInQueue(program, lock.acquire(program.patience()));
    const { fencingToken, isOwner } = held;
    const won = { ...queue, fencingToken, isOwner, isHeld: () => !held.signal.aborted, isWatched: true };
    await holds.work(program, won, STEP_MS, aFewTimes(program));
    const hasCause = !session.alive || program.quiet.aborted || holds.isDeleted(held.key, fencingToken);
    must(!held.signal.aborted || hasCause, 'a hold is not lost without a cause', { reason: held.signal.reason });
    stumble(program);
    return held.release();
  }
  try {
    const ask = (): Promise<number> => (program.misbehaves(0.2) ? lock.tryLock() : lock.lock(program.patience()));
    // A caller that has given up asks again at once, while its first key is still being withdrawn.
    const isHasty = program.misbehaves(0.3);
    const fencingToken = await waitInQueue(
      program,
      isHasty ? lock.lock({ timeoutMs: chance.below(0, 20) }).catch(ask) : ask(),
    );
    if (program.misbehaves(0.1)) await askAgain(program, lock, fencingToken, holds);
    const guard = lock.isOwner();
    const won = { ...queue, fencingToken, isOwner: () => guard, isHeld: () => lock.held };
    await holds.work(program, won, STEP_MS, aFewTimes(program));
    stumble(program);
    await lock.unlock();
  } finally {
    await lock[Symbol.asyncDispose]();
  }
}

/** Another caller of the same object is refused, and the holder keeps its hold. */
async function askAgain(program: Program, lock: Lock, fencingToken: number, holds: Holds): Promise<void> {
  const { key = '' } = lock;
  const second = lock.lock({ timeoutMs: program.chance.below(0, 50) });
  const isAdmitted = await second.then(
    () => true,
    () => false,
  );
  if (holds.isDeleted(key, fencingToken)) throw new Mistake('the hold has ended meanwhile');
  must(!isAdmitted && lock.fencingToken === fencingToken, 'callers of one object take turns', { key, fencingToken });
}

/** The key of a caller that has given up may have to be withdrawn in an outage. */
function waitInQueue<T>(program: Program, call: Promise<T>): Promise<T> {
  return program.waiting(call).catch((error: unknown) => {
    if (program.misbehaves(0.2)) program.link.disconnect(350);
    throw error;
  });
}

/** Runs a turn on the program's session. It may lose its place in the queue only with that session, or by force. */
async function contend(scene: Scene, program: Program, turn: (session: Session) => Promise<void>): Promise<void> {
  const session = await program.session();
  const began = scene.keys.revision;
  await turn(session).catch((error: unknown) => {
    if (!(error instanceof Error) || !error.message.endsWith('session is expired') || !session.alive) throw error;
    const deletions = scene.keys.changesBelow('').filter(({ revision, after }) => revision > began && !after);
    const isExcused = deletions.some(({ before }) => before?.lease === session.lease && isForced(scene, before));
    must(isExcused || program.quiet.aborted, 'a key leaves its queue only when its caller is done', {
      program: program.name,
      began,
    });
    throw error;
  });
}

/** Once all callers are done, their sessions live on, and must have no key left in a queue. */
function keysLeft({ keys }: Scene, prefix: string): object | undefined {
  const left = keys.below(prefix).map(lifeOf);
  return left.length === 0 ? undefined : { left };
}

/** `exclusively` contends for the same lock as the mutexes. */
export function useMutex(scene: Scene): Use {
  const { createMutex, exclusively } = scene.quorate;
  const holds = new Holds(scene, 'mutex');
  const queue = { prefix: 'mutex/' };
  const runExclusively = async (program: Program): Promise<void> => {
    const { client, ttlMs } = program;
    const patience = program.patience();
    let outcome: { readonly token: number; readonly end: Change | undefined; readonly at_ms: number } | undefined;
    const work = program.judging(async ({ signal, fencingToken, isOwner }: Exclusive) => {
      const won = { ...queue, fencingToken, isOwner, isHeld: () => !signal.aborted, margin_ms: ttlMs / 3 };
      await holds.work(program, won, STEP_MS, aFewTimes(program));
      if (program.misbehaves(0.1)) throw new Mistake('the work fails');
      const end = scene.keys.changesBelow('mutex/').find((one) => one.before?.create === fencingToken && !one.after);
      outcome = { token: fencingToken, end, at_ms: scene.cluster.world.now_ms() };
      return fencingToken;
    });
    const call = program.waiting(exclusively(client, 'mutex', work, { ttlMs, ...patience }));
    const token = await call.catch((error: unknown) => {
      const isOfLease = isError(error, 'LeaseNotFound') || isError(error, 'SessionExpired');
      must(!isOfLease || program.quiet.aborted, 'a waiter that loses its lease queues again', { error });
      throw error;
    });
    must(outcome?.token === token, 'the call has the result of its work', { token });
    // Only the check after the work finds a deletion by force, and that check may get no response.
    const mayBeUnchecked =
      scene.cluster.world.now_ms() - outcome.at_ms >= program.timeoutMs ||
      patience.signal?.aborted ||
      program.quiet.aborted;
    const isLost = outcome.end !== undefined && (outcome.end.cause === 'lease expired' || !mayBeUnchecked);
    must(!isLost, 'work that has lost its lock does not succeed', { token, end: outcome.end });
  };
  return {
    start(program) {
      const round = () =>
        contend(scene, program, (session) => takeTurn(program, session, holds, createMutex(session, 'mutex'), queue));
      program.loop('mutex', 900, round);
      program.loop('mutex', 900, round);
      program.loop('exclusively', 1_500, () => runExclusively(program));
    },
    owed: () => keysLeft(scene, 'mutex/'),
  };
}

export function useRwMutex(scene: Scene): Use {
  const holds = new Holds(scene, 'rw');
  const round = (program: Program, session: Session): Promise<void> => {
    const { read, write } = scene.quorate.createRwMutex(session, 'rw');
    if (program.chance.happens(0.5))
      return takeTurn(program, session, holds, read, { prefix: 'rw/read', rivals: 'rw/write' });
    return takeTurn(program, session, holds, write, { prefix: 'rw/write', rivals: 'rw/' });
  };
  return {
    start: (program) => program.loop('rw', 500, () => contend(scene, program, (session) => round(program, session))),
    owed: () => keysLeft(scene, 'rw/'),
  };
}

export function useSemaphore(scene: Scene): Use {
  const holds = new Holds(scene, 'semaphore');
  const round = async (program: Program, session: Session): Promise<void> => {
    // Now and then, a program has another number in its configuration.
    const places = program.misbehaves(0.05) ? PERMITS - 1 : PERMITS;
    const semaphore = scene.quorate.createSemaphore(session, 'semaphore', places);
    await takeTurn(program, session, holds, semaphore, {
      prefix: `semaphore/permits/${places}/`,
      rivals: 'semaphore/',
      places,
    });
  };
  scene.keys.onChange('semaphore/permits/', ({ revision }) => {
    const limits = new Set(scene.keys.below('semaphore/permits/').map(({ key }) => key.split('/')[2]));
    must(limits.size <= 1, 'all users of a semaphore agree on its permits', { revision });
  });
  return {
    start(program) {
      const turn = () => contend(scene, program, (session) => round(program, session));
      program.loop('semaphore', 600, turn);
      program.loop('semaphore', 600, turn);
    },
    owed: () => keysLeft(scene, 'semaphore/permits/'),
  };
}

export function useElection(scene: Scene): Use {
  const { keys, quorate, count } = scene;
  const holds = new Holds(scene, 'election');
  const leaderAt = (revision: number) => keys.below('election/', revision).sort((a, b) => a.create - b.create)[0];
  const proclaim = async (election: Election, fencingToken: number): Promise<void> => {
    const value = `proclaimed ${count('proclaimed')}`;
    const { revision } = await election.proclaim(value);
    const leader = leaderAt(revision);
    must(leader?.create === fencingToken && leader.value === value, 'only the leader proclaims', { value, leader });
  };
  const askWhoLeads = async (program: Program): Promise<void> => {
    const began = keys.revision;
    const { modRevision } = await quorate.leaderOf(program.client, 'election');
    const at = keys.firstRevision(began, (revision) => leaderAt(revision)?.mod === modRevision);
    must(at !== undefined, 'the leader that is named has led during the call', { began, modRevision });
  };
  const lead = async (program: Program, session: Session): Promise<void> => {
    let election = quorate.createElection(session, 'election');
    try {
      const fencingToken = await program.waiting(election.campaign(program.name, program.patience()));
      const { key = '' } = election;
      if (program.chance.happens(0.2)) election = quorate.resumeElection(session, 'election', { key, fencingToken });
      const guard = election.isLeader();
      const won = { prefix: 'election/', fencingToken, isOwner: () => guard, isHeld: () => election.leading };
      await holds.work(program, won, STEP_MS, aFewTimes(program));
      if (program.chance.happens(0.8)) await proclaim(election, fencingToken);
      await election.resign();
    } finally {
      await election[Symbol.asyncDispose]();
    }
  };
  const observe = async (program: Program, signal: AbortSignal): Promise<void> => {
    let seen = keys.revision;
    let last = 0;
    for await (const kv of quorate.observeLeader(program.client, 'election', signal)) {
      const facts = { program: program.name, key: textOf(kv.key), mod: kv.modRevision, seen };
      const at = keys.firstRevision(seen, (revision) => leaderAt(revision)?.mod === kv.modRevision);
      must(at !== undefined && kv.modRevision !== last, 'an observer sees leaders only, once and in order', facts);
      seen = at;
      last = kv.modRevision;
      count('observed');
      if (program.misbehaves(0.1)) await program.sleep(500);
    }
  };
  return {
    start(program) {
      program.loop('election', 600, () => contend(scene, program, (session) => lead(program, session)));
      program.serve('leaderOf', () => askWhoLeads(program));
      program.serve('observeLeader', (signal) => program.lasting(signal, observe(program, signal)));
    },
    owed: () => keysLeft(scene, 'election/'),
  };
}

export function useTicks(scene: Scene): Use {
  const holds = new Holds(scene, 'tick');
  const ticks = new Set<number>();
  let hasTickedInPeace = false;
  scene.keys.onChange('tick/last', ({ before, after }) =>
    must(Number(after?.value) > Number(before?.value ?? 0), 'the last tick only moves on', { before, after }),
  );
  const serve = (program: Program, signal: AbortSignal): Promise<void> => {
    const { client, ttlMs } = program;
    const work = program.judging(async ({ startMs, signal, fencingToken, isOwner }: Tick) => {
      must(!ticks.has(startMs), 'a tick runs once', { program: program.name, startMs });
      ticks.add(startMs);
      const hasTick = ([first, last]: [number, number]): boolean => first <= startMs && startMs <= last;
      const record = scene.keys
        .changesBelow('tick/begun')
        .find(({ after }) => (JSON.parse(after?.value ?? '[]') as [number, number][]).some(hasTick));
      const isOwn = scene.keys.below('tick/lock/', record?.revision ?? 0).some(({ create }) => create === fencingToken);
      must(isOwn, 'a tick is recorded under the lock before it runs', { program: program.name, startMs });
      hasTickedInPeace ||= scene.phase !== 'faults';
      const won = { prefix: 'tick/lock/', fencingToken, isOwner, isHeld: () => !signal.aborted, margin_ms: ttlMs / 3 };
      await holds.work(program, won, STEP_MS, aFewTimes(program));
      if (program.misbehaves(0.2)) throw new Mistake('the tick fails');
    });
    return scene.quorate.oncePerTick(client, 'tick', work, { everyMs: 500, ttlMs, signal, onError: () => undefined });
  };
  return {
    start: (program) => program.serve('oncePerTick', (signal) => program.lasting(signal, serve(program, signal))),
    owed: () => (hasTickedInPeace ? undefined : { ticks: ticks.size }),
  };
}
