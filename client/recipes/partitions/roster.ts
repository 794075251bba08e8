/**
 * A worker's copy of the keys of `sharePartitions`, and the share that follows from them. All keys are on the lease of
 * their worker, whose id is that lease in hex:
 *
 * - `NAME/partition-worker-ID` announces a worker, with the partitions that it can run. Its field
 *   `answers` is always true: a worker of 0.11.0 leaves the others out of its roll call (roll-call.ts).
 * - `NAME/partition/PARTITION/ID` is a *claim*. It is the key of a mutex, so `quoratectl locks` lists it.
 */
import { lockKeyRule, type Membership } from '../../../common/api/lock-keys.js';
import { decodeJson, isInvalid } from '../../values/codec.js';
import type { Change, Step } from '../../values/mirror.js';
import type { Entry } from '../../values/types.js';
import { thisProcess } from '../locks/lock-owner.js';
import { type Assignment, assignPartitions, type Candidate } from './assignment.js';

/** Every worker keeps all claims in memory, and goes through them when a worker joins or leaves. */
export const PARTITIONS_MAX = 16_384;

/** A number of partitions, or their names as they are in keys, sorted. */
export type PartitionList = number | readonly string[];

export const keysOf = (name: string) => ({
  workers: `${name}/partition-worker-`,
  claims: `${name}/partition/`,
});

export type Keys = ReturnType<typeof keysOf>;

/** A slash in a partition's name would put its claims below those of another partition. */
export const escapeName = (name: string): string => name.replace(/[%/]/g, encodeURIComponent);

export const namesIn = (list: PartitionList): readonly string[] =>
  typeof list === 'number' ? Array.from({ length: list }, (_, at) => String(at)) : list;

export const workerRecord = (partitions: PartitionList): string =>
  JSON.stringify({ ...thisProcess(), partitions, answers: true });

/** Whether the change concerns the roster. Below a partition, only the keys of a lock do. */
export function membershipOf({ claims }: Keys, { key, now }: Change<Uint8Array>): Membership {
  if (!key.startsWith(claims) || now === undefined) return true;
  const slash = key.indexOf('/', claims.length);
  return slash >= 0 && !isInvalid(now) && lockKeyRule(key.slice(slash + 1), now);
}

/** Whether the change puts a claim that never expires, as when an editor saves it without its lease. */
export const isObstacle = ({ claims }: Keys, { key, now }: Change<Uint8Array>): boolean =>
  key.startsWith(claims) && now !== undefined && !isInvalid(now) && now.lease === 0n;

function isList(list: unknown): list is PartitionList {
  if (typeof list === 'number') return list <= PARTITIONS_MAX;
  return Array.isArray(list) && list.every((name) => typeof name === 'string');
}

function fieldsOf(record: Uint8Array): { readonly partitions?: unknown } {
  const json = decodeJson(record);
  return ('value' in json ? json.value : undefined) ?? {};
}

interface Joined extends Candidate {
  readonly revision: number;
  /** Its list as JSON, by which equal lists are found. */
  readonly text: string;
  readonly lease: bigint;
}

export class Roster {
  readonly #keys: Keys;
  readonly #id: string;
  readonly #workers = new Map<string, Joined>();
  /** The last part and the lease of each claim of a partition. Only a lock of that name puts a second one. */
  readonly #claims = new Map<string, Map<string, bigint | undefined>>();
  readonly #own = new Map<string, number>();
  /** Undefined if it must be computed again. */
  #plan: { readonly assignment: Assignment; readonly share: ReadonlySet<string> } | undefined;
  #revision = 0;
  #lastCallRevision = 0;

  constructor(keys: Keys, id: string) {
    this.#keys = keys;
    this.#id = id;
  }

  /** 0 until the keys have been read. */
  get revision(): number {
    return this.#revision;
  }

  get hasKey(): boolean {
    return this.#workers.has(this.#id);
  }

  /** Whether this worker's key lists any partition. */
  get hasJoined(): boolean {
    return (this.#workers.get(this.#id)?.partitions.length ?? 0) > 0;
  }

  /** The leases of the other workers that list partitions, the newest first. */
  get callable(): readonly bigint[] {
    return [...this.#workers.values()]
      .filter(({ id, partitions }) => partitions.length > 0 && id !== this.#id)
      .sort((a, b) => b.revision - a.revision)
      .map(({ lease }) => lease);
  }

  /** When another worker has last begun a roll call. */
  get lastCallRevision(): number {
    return this.#lastCallRevision;
  }

  /** The create revisions of this worker's claims, by partition. */
  get own(): ReadonlyMap<string, number> {
    return this.#own;
  }

  /** The partitions that this worker should own. */
  get share(): ReadonlySet<string> {
    this.#plan ??= this.#computePlan();
    return this.#plan.share;
  }

  has(worker: string): boolean {
    return this.#workers.has(worker);
  }

  isFree(partition: string): boolean {
    return !this.#claims.has(partition);
  }

  /** Whether a key that never expires would keep the next owner from claiming the partition. */
  isBlocked(partition: string): boolean {
    return [...(this.#claims.get(partition)?.values() ?? [])].includes(0n);
  }

  /** Whether this worker's key has exactly this list, which is given as JSON. */
  lists(text: string): boolean {
    return this.#workers.get(this.#id)?.text === text;
  }

  apply({ revision, changes }: Step<Uint8Array>): void {
    const { workers, claims } = this.#keys;
    this.#revision = revision;
    for (const { key, now } of changes) {
      const entry = now === undefined || isInvalid(now) ? undefined : now;
      if (key.startsWith(workers)) this.#noteWorker(key.slice(workers.length), entry);
      else if (key.startsWith(claims)) this.#noteClaim(key.slice(claims.length), now !== undefined, entry);
    }
  }

  #noteWorker(id: string, entry: Entry<Uint8Array> | undefined): void {
    this.#plan = undefined;
    this.#workers.delete(id);
    // A copy of a record, as after an import, has no worker that would claim its share.
    if (entry?.lease.toString(16) !== id) return;
    const { partitions: list } = fieldsOf(entry.value);
    if (!isList(list)) return;
    const text = JSON.stringify(list);
    const partitions = this.#workers.values().find((other) => other.text === text)?.partitions ?? namesIn(list);
    const { lease, createRevision: revision } = entry;
    this.#workers.set(id, { id, lease, partitions, text, revision });
    if (partitions.length === 0 && id !== this.#id) this.#lastCallRevision = this.#revision;
  }

  #noteClaim(path: string, exists: boolean, entry: Entry<Uint8Array> | undefined): void {
    const slash = path.indexOf('/');
    if (slash < 0) return;
    const partition = path.slice(0, slash);
    const id = path.slice(slash + 1);
    const ids = this.#claims.get(partition) ?? new Map<string, bigint | undefined>();
    if (exists) ids.set(id, entry?.lease);
    else ids.delete(id);
    if (ids.size > 0) this.#claims.set(partition, ids);
    else this.#claims.delete(partition);
    if (id === this.#id) {
      if (entry === undefined) this.#own.delete(partition);
      else this.#own.set(partition, entry.createRevision);
    }
    // A claim or a release that follows the plan does not change the plan.
    const isPlanned = exists === (this.#plan?.assignment.get(partition) === id);
    if (!isPlanned) this.#plan = undefined;
  }

  #computePlan() {
    const workers = [...this.#workers.values()].sort((a, b) => a.revision - b.revision);
    const owners = new Map<string, string>();
    for (const [partition, ids] of this.#claims) {
      for (const id of ids.keys()) if (this.#workers.has(id)) owners.set(partition, id);
    }
    const assignment = assignPartitions(workers, owners);
    const share = new Set<string>();
    for (const [partition, id] of assignment) if (id === this.#id) share.add(partition);
    return { assignment, share };
  }
}
