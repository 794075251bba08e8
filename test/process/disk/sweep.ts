/** What the three sweeps share: rows, the choice among them, and running them side by side. */
import { createHash } from 'node:crypto';
import { cpSync, existsSync, lstatSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { startNatsServer } from '../support/nats-server.js';
import { freePorts } from '../support/ports.js';
import type { Ledger } from './ledger.js';
import { places, Rig, type RigOptions } from './rig.js';

/** A whole number below `end`. */
export type Below = (end: number) => number;

export interface Row {
  /** The words that filters look for. */
  readonly name: string;
  /** A run without a filter takes one row of each group. By default, a row is alone in its group. */
  readonly group?: string;
  /** Resolves to what happened, and rejects if that is wrong. `skip` chooses among the calls that a trap matches. */
  run(rig: Rig, below: Below, skip: Below): Promise<string>;
}

/** The row's trap has not sprung, so the row has shown nothing. */
export class Missed extends Error {}

/** Leaves data directories for rows to begin with. It runs once. */
export type Preparation = (rig: Rig) => Promise<void>;

export interface SweepOptions extends Pick<RigOptions, 'checkout' | 'directory' | 'environment'> {
  readonly seed: number;
  readonly jobs: number;
  /** A row runs if its name has all words of one filter. */
  readonly filters: readonly (readonly string[])[];
}

export interface Result {
  readonly verdict: 'ok' | 'missed' | 'FAILED';
  readonly text: string;
  readonly lastLines: readonly string[];
}

interface Prepared {
  readonly directory: string;
  readonly ledger: Ledger;
  readonly founders: Rig['founders'];
}

export class Sweep {
  readonly #prepared = new Map<Preparation, Promise<Prepared>>();
  readonly #idle: Pick<RigOptions, 'natsUrl' | 'ports'>[] = [];
  #directories = 0;

  constructor(private readonly options: SweepOptions) {}

  /** Whether a filter may match rows that have the word `wanted`, and none of its `rivals`. It saves preparations. */
  mayWant(wanted: string, rivals: readonly string[]): boolean {
    const { filters } = this.options;
    const allows = (filter: readonly string[]) => filter.every((word) => word === wanted || !rivals.includes(word));
    return filters.length === 0 || filters.some(allows);
  }

  choose(rows: readonly Row[]): readonly Row[] {
    const { filters } = this.options;
    if (filters.length > 0) {
      const chosen = filters.flatMap((words) => {
        const matching = rows.filter(({ name }) => words.every((word) => name.split(' ').includes(word)));
        if (matching.length === 0) throw new Error(`no row has the words "${words.join(' ')}": --list shows rows`);
        return matching;
      });
      return [...new Set(chosen)];
    }
    const groups = new Map<string, Row[]>();
    for (const row of rows) {
      const group = row.group ?? row.name;
      groups.set(group, [...(groups.get(group) ?? []), row]);
    }
    return [...groups].map(([group, members]) => members[this.#randomFor(group)(members.length)] as Row);
  }

  /** Maps `items` with as many at a time as there are jobs. */
  async map<T, R>(items: readonly T[], work: (item: T) => Promise<R>): Promise<R[]> {
    const results: R[] = [];
    const waiting = items.entries();
    const job = async (): Promise<void> => {
      for (const [index, item] of waiting) results[index] = await work(item);
    };
    await Promise.all(Array.from({ length: this.options.jobs }, job));
    return results;
  }

  /** The number of calls varies between runs. So a row that misses its call is repeated with the first one. */
  async run(row: Row): Promise<Result> {
    const below = this.#randomFor(row.name);
    const result = await this.#attempt(row, below, below);
    return result.verdict === 'missed' ? this.#attempt(row, below, () => 0) : result;
  }

  /** Each rig has a new directory, and a NATS server to itself. */
  async withRig<T>(work: (rig: Rig) => Promise<T>): Promise<T> {
    const network = this.#idle.pop() ?? {
      natsUrl: (await startNatsServer({ max_payload: 4 * 1024 * 1024 })).url,
      ports: await freePorts(places.length),
    };
    const directory = this.#newDirectory();
    const rig = new Rig({ ...this.options, ...network, directory });
    try {
      return await work(rig);
    } finally {
      await rig.kill();
      rmSync(directory, { recursive: true });
      this.#idle.push(network);
    }
  }

  /** Gives the rig a copy of what the preparation has left. */
  async load(rig: Rig, preparation: Preparation): Promise<void> {
    const preparing = this.#prepared.get(preparation) ?? this.#prepare(rig, preparation);
    this.#prepared.set(preparation, preparing);
    const { directory, ledger, founders } = await preparing;
    for (const place of places) copyDirectory(join(directory, place), rig.data(place));
    rig.ledger = ledger.copy();
    rig.founders = founders;
  }

  async #prepare(rig: Rig, preparation: Preparation): Promise<Prepared> {
    await withoutFault(rig, preparation(rig));
    await rig.kill();
    const directory = this.#newDirectory();
    for (const place of places) copyDirectory(rig.data(place), join(directory, place));
    return { directory, ledger: rig.ledger, founders: rig.founders };
  }

  #attempt(row: Row, below: Below, skip: Below): Promise<Result> {
    return this.withRig(async (rig) => {
      try {
        return { verdict: 'ok', text: await row.run(rig, below, skip), lastLines: [] };
      } catch (error) {
        const verdict = error instanceof Missed ? 'missed' : 'FAILED';
        return { verdict, text: (error as Error).message, lastLines: rig.lastLines };
      }
    });
  }

  /** It depends only on the seed and the name, so a row gets the same numbers when it runs alone. */
  #randomFor(name: string): Below {
    let state = Buffer.from(`${this.options.seed} ${name}`);
    return (end) => {
      state = createHash('sha256').update(state).digest();
      return state.readUInt32BE() % end;
    };
  }

  #newDirectory(): string {
    this.#directories += 1;
    return join(this.options.directory, String(this.#directories));
  }
}

/** If `work` fails, no row can run. Its error then has the last lines of the nodes. */
export async function withoutFault(rig: Rig, work: Promise<unknown>): Promise<void> {
  await work.catch((cause: unknown) => {
    throw new Error(['the nodes fail without a fault', ...rig.lastLines].join('\n'), { cause });
  });
}

/** Leaves out the socket that locks a data directory. */
function copyDirectory(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true });
  if (existsSync(from)) cpSync(from, to, { recursive: true, filter: (file) => !lstatSync(file).isSocket() });
}
