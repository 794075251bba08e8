/** The promises that all locks, leaderships, permits and partitions share. A *hold* is what one caller has won. */
import type { Comparison } from '../../../../client/index.js';
import { must } from '../../checks/failure.js';
import type { Change, Stored } from '../key-history.js';
import type { Program } from '../program.js';
import { deleteByForce, isForced, lifeOf, type Scene } from '../scene.js';

export interface Won {
  /** The prefix of its key. */
  readonly prefix: string;
  /** The prefix of the keys that it waits for, if that is another. */
  readonly rivals?: string;
  /** How many may hold at once; default 1. */
  readonly places?: number;
  readonly fencingToken: number;
  readonly isOwner: () => Comparison;
  /** What the recipe tells its caller now. */
  readonly isHeld: () => boolean;
  /** It says no soon after its key is deleted. */
  readonly isWatched?: boolean;
  /** It says no at least this long before its lease expires. */
  readonly margin_ms?: number;
}

interface Hold extends Won {
  readonly program: Program;
  readonly stored: Stored;

  deletion: Change | undefined;
}

/** Timers are whole milliseconds. */
const ROUNDING_MS = 2;

export class Holds {
  readonly #scene: Scene;
  readonly #name: string;
  readonly #open = new Set<Hold>();
  /** By `lifeOf`. */
  readonly #deletions = new Map<string, Change>();
  readonly #created: Stored[] = [];

  /** For the keys below `name/`. */
  constructor(scene: Scene, name: string) {
    this.#scene = scene;
    this.#name = name;
    scene.keys.onChange(`${name}/`, (change) => this.#noteChange(change));
    scene.keys.onChange(`guarded/${name}`, ({ after, revision }) => {
      const isAlive = scene.keys.below(`${name}/`).some((stored) => lifeOf(stored) === after?.value);
      must(isAlive, 'a write that a hold guards is applied only while the hold lasts', {
        hold: after?.value,
        revision,
      });
    });
  }

  /** Works under a hold for as long as `goesOn`, and writes under its guard from time to time. */
  async work(program: Program, won: Won, step_ms: number, goesOn: () => boolean, signal?: AbortSignal): Promise<void> {
    const hold = this.#begin(program, won);
    const cutEnd_ms = program.misbehaves(0.02) ? cutOff(program) : 0;
    try {
      if (program.misbehaves(0.1)) await this.#deleteOwn(hold);
      // A holder that is never told of a deletion makes no progress.
      const mustGoOn = (): boolean =>
        program.process.clock.now_ms() < cutEnd_ms || (won.isWatched === true && hold.deletion !== undefined);
      while (this.#isAssured(hold) && (mustGoOn() || goesOn())) {
        await program.sleep(step_ms, signal);
        if (program.chance.happens(0.15)) await this.#writeGuarded(hold);
      }
      // It takes its time to stop.
      if (program.misbehaves(0.05)) await program.sleep(program.ttlMs);
    } finally {
      this.#open.delete(hold);
      program.note(`is done with ${lifeOf(hold.stored)}`);
    }
  }

  isDeleted(key: string, fencingToken: number): boolean {
    return this.#scene.keys.get(key)?.create !== fencingToken;
  }

  #begin(program: Program, won: Won): Hold {
    const { keys, count } = this.#scene;
    const { prefix, rivals = prefix, places = 1, fencingToken } = won;
    const stored = this.#created.findLast(({ key, create }) => create === fencingToken && key.startsWith(prefix));
    must(stored !== undefined, 'a fencing token is the revision of its key', { prefix, fencingToken });
    program.note(`holds ${lifeOf(stored)}`);
    count(this.#name);
    const deletion = this.#deletions.get(lifeOf(stored));
    // Older keys only go, so the key's last revision is its best.
    const last = deletion === undefined ? keys.revision : deletion.revision - 1;
    const ahead = keys.below(rivals, last).filter(({ create }) => create < fencingToken);
    const others = [...this.#open].filter(
      (other) => other.deletion === undefined && other.stored.key.startsWith(rivals),
    );
    const holders = deletion === undefined ? others.map((other) => other.stored) : [];
    const before = new Set([...ahead, ...holders].map(lifeOf));
    must(before.size < places, places === 1 ? 'one owner' : 'at most N holders', {
      winner: lifeOf(stored),
      before: [...before],
    });
    const hold = { ...won, program, stored, deletion };
    this.#judgeDeletion(hold);
    this.#open.add(hold);
    return hold;
  }

  async #deleteOwn({ program, stored }: Hold): Promise<void> {
    if (program.chance.happens(0.5)) program.link.lanes.events.stall(150);
    await program.tolerate('by hand', deleteByForce(this.#scene, program.client, stored));
  }

  #isAssured(hold: Hold): boolean {
    if (!hold.isHeld()) return false;
    judgeAssurance(this.#scene, hold.stored, hold.margin_ms);
    return true;
  }

  #noteChange(change: Change): void {
    const { before, after } = change;
    if (before === undefined && after !== undefined) this.#created.push(after);
    const keepsLease = before === undefined || after === undefined || after.lease === before.lease;
    must(keepsLease, 'a key in a queue keeps its lease', { before, after });
    if (before === undefined || after !== undefined) return;
    this.#deletions.set(lifeOf(before), change);
    for (const hold of this.#open) {
      if (lifeOf(hold.stored) !== lifeOf(before)) continue;
      hold.deletion = change;
      this.#judgeDeletion(hold);
    }
  }

  #judgeDeletion({ program, stored, deletion }: Hold): void {
    if (deletion === undefined || isForced(this.#scene, stored)) return;
    const facts = { program: program.name, hold: lifeOf(stored), revision: deletion.revision, cause: deletion.cause };
    must(deletion.cause === 'lease expired', 'a key leaves its queue only when its caller is done', facts);
  }

  async #writeGuarded({ program, stored, isOwner }: Hold): Promise<void> {
    const { quorate, keys } = this.#scene;
    const write = async (): Promise<void> => {
      const put = quorate.op.put(`guarded/${this.#name}`, lifeOf(stored));
      const { succeeded, header } = await program.client.kv.txn().if(isOwner()).then(put).commit();
      const exists = keys.get(stored.key, header.revision)?.create === stored.create;
      must(succeeded === exists, 'a guard is true while its hold lasts', { hold: lifeOf(stored), succeeded });
    };
    await program.tolerate('guarded write', write());
  }
}

/** One renewal is answered late, and the next not at all. Returns until when that lasts, by the program's clock. */
function cutOff({ link, process, ttlMs }: Program): number {
  link.lanes.responses.stall(0.45 * ttlMs);
  process.reachAfter(ttlMs / 3, () => link.lanes.requests.stall(ttlMs));
  return process.clock.now_ms() + (4 / 3) * ttlMs;
}

/** A recipe says now that it holds this key. */
export function judgeAssurance({ cluster }: Scene, stored: Stored, margin_ms = 0): void {
  const left_ms = cluster.truth.promises.promisedUntil_ms(stored.lease) - cluster.world.now_ms();
  must(left_ms > margin_ms - ROUNDING_MS, 'a holder knows in time that its lease may end', { stored, left_ms });
}

/** The release that follows may time out, be repeated, and still arrive later. */
export function stumble(program: Program): void {
  const { timeoutMs, link } = program;
  if (timeoutMs < 400 && program.misbehaves(0.1)) link.lanes.requests.detour(timeoutMs);
}

/** True for a few calls. */
export function aFewTimes(program: Program): () => boolean {
  let left = program.chance.below(0, program.misbehaves(0.1) ? 20 : 4);
  return () => left-- > 0;
}
