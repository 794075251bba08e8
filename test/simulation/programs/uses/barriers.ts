/** Programs raise a barrier and wait for it, and go through the rounds of a double barrier. */
import { must } from '../../checks/failure.js';
import type { Program } from '../program.js';
import { lifeOf, type Scene, type Use } from '../scene.js';

export function useBarrier({ keys, quorate, count }: Scene): Use {
  let holds = 0;
  const round = async (program: Program): Promise<void> => {
    const barrier = quorate.createBarrier(program.client, 'barrier');
    if (await program.tolerate('hold', barrier.hold())) {
      holds++;
      const raised = keys.changesBelow('barrier').filter(({ before }) => before === undefined).length;
      must(holds <= raised, 'a barrier has one holder', { program: program.name, holds, raised });
    }
    await program.sleep(200);
    // Also if another holds it, who may have died.
    await barrier.release();
  };
  const wait = async (program: Program): Promise<void> => {
    const { client, quiet, name } = program;
    const began = keys.revision;
    await program.waiting(quorate.createBarrier(client, 'barrier').wait(program.patience(quiet)));
    const released = keys.firstRevision(began, (revision) => keys.get('barrier', revision) === undefined);
    must(released !== undefined, 'a barrier holds its waiters until it is released', { program: name, began });
    count('barrier');
  };
  return {
    start(program) {
      program.loop('barrier', 2_000, () => round(program), 'together');
      program.loop('barrier', 600, () => wait(program), 'together');
    },
  };
}

const PARTICIPANTS = 3;

export function useDoubleBarrier({ keys, quorate, count, forced }: Scene): Use {
  const WAITERS = 'rounds/waiters/';
  /** The keys of the participants that have entered, and have not begun to leave. */
  const inside = new Set<string>();
  const isCounted = (lease: bigint, revision: number): boolean => {
    const waiters = keys.below(WAITERS, revision);
    const ready = keys.get('rounds/ready', revision)?.mod ?? 0;
    return waiters.some((own) => own.lease === lease && (waiters.length >= PARTICIPANTS || own.create < ready));
  };
  keys.onChange('rounds/ready', ({ after, revision }) => {
    const hasLeft = keys.below(WAITERS, revision).length < keys.below(WAITERS, revision - 1).length;
    must(after !== undefined || hasLeft, 'only a participant ends a round', { revision });
  });
  const round = async (program: Program): Promise<void> => {
    const session = await program.session();
    const barrier = quorate.createDoubleBarrier(session, 'rounds', PARTICIPANTS);
    const began = keys.revision;
    const { signal, timeoutMs = Infinity } = program.patience(program.quiet);
    await program.waiting(barrier.enter({ signal, timeoutMs: Math.min(timeoutMs, 3_000) }));
    const full = keys.firstRevision(began, (revision) => keys.below(WAITERS, revision).length >= PARTICIPANTS);
    must(full !== undefined, 'nobody passes a double barrier before all have entered', {
      program: program.name,
      began,
    });
    const counted = keys.firstRevision(began, (revision) => isCounted(session.lease, revision));
    must(counted !== undefined, 'a participant whose key is gone does not pass', { program: program.name, began });
    count('double barrier');
    const own = keys
      .below(WAITERS)
      .filter(({ lease }) => lease === session.lease)
      .map(lifeOf);
    for (const key of own) inside.add(key);
    program.note(`has entered with ${own.join()}`);
    await program.sleep(200);
    for (const key of own) inside.delete(key);
    const others = [...inside];
    await program.waiting(barrier.leave(program.patience(program.quiet)));
    const exist = keys.below(WAITERS).map(lifeOf);
    const staying = others.filter((key) => inside.has(key) && exist.includes(key));
    const facts = { program: program.name, staying };
    const wasInside =
      own.length > 0 && !own.some((key) => forced.has(key)) && !forced.has(session.lease) && session.alive;
    must(!wasInside || staying.length === 0, 'nobody leaves a double barrier before all do', facts);
  };
  return {
    start: (program) => program.loop('double barrier', 500, () => round(program), 'together'),
    owed: () => (keys.below(WAITERS).length === 0 ? undefined : { left: keys.below(WAITERS) }),
  };
}
