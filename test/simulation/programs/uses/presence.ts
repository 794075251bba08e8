/** Programs register a service, say that they are alive and report progress, under few names, and follow each other. */
import type { Endpoint, Registration } from '../../../../client/index.js';
import { must } from '../../checks/failure.js';
import { allOf, Mistake, type Program, untilAborted } from '../program.js';
import { mayLive, type Scene, type Use } from '../scene.js';

const NAMES = ['a', 'b', 'c'];

/** The programs whose copy differs from the store. */
function behind(scene: Scene, copies: ReadonlyMap<Program, string>, stored: string): object | undefined {
  const names = scene.programs.filter((program) => copies.get(program) !== stored).map(({ name }) => name);
  return names.length === 0 ? undefined : { behind: names, stored };
}

export function useRegistry(scene: Scene): Use {
  const { keys, quorate, count } = scene;
  const registered = new Map<Program, Endpoint & { readonly registration: Registration }>();
  const lists = new Map<Program, string>();
  const lineOf = ({ id, address }: Endpoint): string => `${id} ${address}`;
  const storedAt = (revision: number): string[] =>
    keys.below('service/', revision).map(({ key, value }) => {
      const { Addr: address } = JSON.parse(value) as { Addr: string };
      return lineOf({ id: key.slice('service/'.length), address });
    });
  // The put that repairs a deletion may time out.
  keys.onChange('service/', ({ after, cause }) => {
    if (after !== undefined || cause !== 'user') return;
    for (const program of scene.programs.filter((each) => each.misbehaves(0.5)))
      program.link.lanes.responses.stall(400);
  });
  const leasesOf = ({ name }: Program): bigint[] =>
    keys.changesBelow('service/').flatMap(({ after }) => (after?.value.includes(`"${name}:`) ? after.lease : []));
  const list = async ({ client }: Program): Promise<void> => {
    const began = keys.revision;
    const listed = (await quorate.createServiceRegistry(client, 'service').list()).map(lineOf).join();
    const at = keys.firstRevision(began, (revision) => storedAt(revision).join() === listed);
    must(at !== undefined, 'a list is the state of one revision', { listed, began });
  };
  const register = async (program: Program, signal: AbortSignal): Promise<void> => {
    const registry = quorate.createServiceRegistry(program.client, 'service');
    const id = program.chance.pick(NAMES);
    const drawAddress = (): string => `${program.name}:${count('addresses')}`;
    let address = drawAddress();
    // The put may be applied, and yet fail.
    if (program.misbehaves(0.2))
      program.process.reachAfter(program.chance.below(0, 15), () => program.link.lanes.responses.stall(400));
    const registration = await registry.register({ id, address }, { ttlMs: program.ttlMs });
    while (!signal.aborted) {
      registered.set(program, { id, address, registration });
      await program.sleep(1_000);
      const isHere = !registration.here || leasesOf(program).some((lease) => mayLive(scene, lease));
      must(isHere, 'a registration whose lease has expired is not here', { program: program.name });
      if (!program.misbehaves(0.3)) continue;
      address = drawAddress();
      // Until the new address is known to be stored.
      while (!(await program.tolerate('update', registration.update({ address }))) && !signal.aborted)
        await program.sleep(300);
    }
    registered.delete(program);
    await registration.deregister();
  };
  const watch = async (program: Program, signal: AbortSignal): Promise<void> => {
    let seen = keys.revision;
    for await (const endpoints of quorate.createServiceRegistry(program.client, 'service').watch({ signal })) {
      const list = endpoints.map(lineOf).join();
      const at = keys.firstRevision(seen, (revision) => storedAt(revision).join() === list);
      must(at !== undefined, 'a copy holds the state of one revision', { list, seen });
      seen = at;
      lists.set(program, list);
      count('registry');
    }
  };
  return {
    start(program) {
      program.serve('register', (signal) => register(program, signal));
      // Also in peace, when no restart puts it back.
      program.loop('delete an endpoint', 5_000, () => program.client.kv.delete('service/a'));
      program.serve('registry watch', (signal) => program.lasting(signal, watch(program, signal)));
      program.loop('list', 2_000, () => list(program));
    },
    owed() {
      const stored = storedAt(keys.revision);
      const live = scene.programs.flatMap((program) => registered.get(program) ?? []);
      const missing = live
        .filter(({ id, registration }) => !registration.here || !keys.get(`service/${id}`))
        .map(lineOf);
      const outdated = stored.filter((line) => !live.map(lineOf).includes(line));
      return missing.length + outdated.length > 0 ? { missing, outdated } : behind(scene, lists, stored.join());
    },
  };
}

export function useLiveness(scene: Scene): Use {
  const { keys, quorate, count } = scene;
  const joined = new Map<Program, string>();
  const copies = new Map<Program, string>();
  const join = async (program: Program, signal: AbortSignal): Promise<void> => {
    const name = program.chance.pick(NAMES);
    const presence = await quorate.createLivenessProbe(program.client, 'alive').join(name, { ttlMs: program.ttlMs });
    joined.set(program, name);
    // Its lease expires.
    if (program.misbehaves(0.1)) program.link.disconnect(1.5 * program.ttlMs);
    await untilAborted(signal);
    joined.delete(program);
    await presence.leave();
  };
  const watch = async (program: Program, signal: AbortSignal): Promise<void> => {
    /** For each name, the revision of the last change that was reported. */
    const seen = new Map(NAMES.map((name) => [name, keys.revision]));
    const alive = new Set<string>();
    copies.set(program, '');
    for await (const { name, what } of quorate.createLivenessProbe(program.client, 'alive').watch({ signal })) {
      const key = `alive/${name}`;
      const since = seen.get(name) ?? 0;
      const ends = keys.changesBelow(key).filter(({ revision, after }) => revision > since && after === undefined);
      // After a compaction, a name that has left counts as dead.
      const end = ends.find(({ cause }) => what === 'died' || cause !== 'lease expired');
      const at =
        what === 'appeared' ? keys.firstRevision(since, (at) => keys.get(key, at) !== undefined) : end?.revision;
      const isTrue = at !== undefined && alive.has(name) !== (what === 'appeared');
      must(isTrue, 'a liveness probe reports what has happened', { program: program.name, name, what, since });
      seen.set(name, at);
      if (what === 'appeared') alive.add(name);
      else alive.delete(name);
      copies.set(program, [...alive].sort().join());
      count('liveness');
    }
  };
  return {
    start(program) {
      program.serve('join', (signal) => join(program, signal));
      program.serve('liveness watch', (signal) => program.lasting(signal, watch(program, signal)));
    },
    owed() {
      const stored = keys
        .below('alive/')
        .map(({ key }) => key.slice('alive/'.length))
        .join();
      const live = [...new Set(scene.programs.flatMap((program) => joined.get(program) ?? []))].sort().join();
      return stored === live ? behind(scene, copies, stored) : { stored, live };
    },
  };
}

export function useProgress(scene: Scene): Use {
  const { keys, quorate, count } = scene;
  const percentOf = (value = '{}'): number | undefined => (JSON.parse(value) as { percent?: number }).percent;

  const report = async (program: Program, key: string): Promise<void> => {
    const reporter = await quorate.startWork(program.client, key, { ttlMs: program.ttlMs });
    try {
      await program.sleep(400);
      await program.tolerate('report', reporter.report(50));
      await program.sleep(400);
      if (program.misbehaves(0.2)) throw new Mistake('the work fails');
      await reporter.report(100);
      const stored = keys.get(key);
      must(percentOf(stored?.value) === 100 && stored?.lease === 0n, 'the report of finished work stays', { key });
    } finally {
      await reporter.abandon();
    }
  };
  const follow = async (program: Program, key: string, signal: AbortSignal): Promise<void> => {
    let seen = 0;
    for await (const { percent } of quorate.followWork(program.client, key, signal)) {
      const at = keys.firstRevision(seen + 1, (revision) => percentOf(keys.get(key, revision)?.value) === percent);
      must(at !== undefined, 'a follower sees the progress that was reported, in order', { key, percent });
      seen = at;
      count('progress');
    }
  };
  const round = async (program: Program): Promise<void> => {
    const key = `progress/${count('works')}`;
    const failed = new AbortController();
    const reporting = report(program, key).catch((error: unknown) => {
      failed.abort();
      throw error;
    });
    await allOf([reporting, follow(program, key, failed.signal)]);
  };
  return {
    start: (program) => program.loop('progress', 1_500, () => round(program)),
  };
}
