/** Reads the archive in one or several directories, which members and clusters may share. It never writes. */
import { join } from 'node:path';
import { hex16 } from '../../common/base/bytes.js';
import type { ClusterId } from '../../common/raft-types.js';
import { nameInFile } from '../member-file-name.js';
import { coverageOf } from '../../common/archive-coverage.js';
import { refuseGap } from './coverage.js';
import { type ArchiveDisk, readRevisions } from './file-reader.js';
import { FileSummary } from './file-summary.js';
import { type Copy, mergeRevision, mergeStamps, readCopies } from './merge.js';
import { type ArchiveMoment, decidingRange, findMoment } from './moment.js';
import { parseArchiveName, parseBackupName } from './names.js';
import {
  type ArchivedRevision,
  ArchiveError,
  type ArchiveSurvey,
  type AuthChange,
  type ClusterFiles,
  type FoundFile,
  type RevisionRange,
  type Stamp,
} from './types.js';

interface Walk {
  readonly first: number;
  /** The archive's end by default. */
  readonly last?: number | undefined;
  /** Called for missing revisions, which are refused by default. */
  readonly onGap?: ((gap: RevisionRange) => void) | undefined;
}

type Progress = (done_files: number, total_files: number) => void;

const newestOf = ({ files, backups }: ClusterFiles): number =>
  [...files, ...backups].reduce((newest, { stamp_ms }) => Math.max(newest, stamp_ms), 0);

const lastLost = (summaries: readonly FileSummary[]): number =>
  summaries.reduce((last, { lost }) => Math.max(last, lost), 0);

function append<K, V>(lists: Map<K, V[]>, key: K, value: V): void {
  if (!lists.get(key)?.push(value)) lists.set(key, [value]);
}

export class Archive {
  readonly #summaries = new Map<string, FileSummary>();

  constructor(
    private readonly disk: ArchiveDisk,
    private readonly directories: readonly string[],
  ) {}

  /** Reads only names. The cluster with the newest file comes last. */
  async clusters(): Promise<ClusterFiles[]> {
    const files = new Map<ClusterId, FoundFile[]>();
    const backups = new Map<ClusterId, FoundFile[]>();
    const gone = new Set(this.#summaries.keys());
    for (const directory of new Set(this.directories)) {
      for (const name of await this.disk.list(directory)) {
        const path = join(directory, name);
        const backup = parseBackupName(name);
        const named = backup ?? parseArchiveName(name);
        if (named !== undefined) append(backup ? backups : files, named.cluster, { ...named, path });
        gone.delete(path);
      }
    }
    for (const path of gone) this.#summaries.delete(path);
    const sorted = (some: FoundFile[] = []) => some.sort((a, b) => a.revision - b.revision || a.stamp_ms - b.stamp_ms);
    return [...new Set([...files.keys(), ...backups.keys()])]
      .map((cluster) => ({ cluster, files: sorted(files.get(cluster)), backups: sorted(backups.get(cluster)) }))
      .sort((a, b) => newestOf(a) - newestOf(b));
  }

  /** The named cluster, or the only one. [safety] It never guesses between several. */
  async choose(cluster?: ClusterId): Promise<ClusterFiles> {
    const all = await this.clusters();
    const [chosen, another] = all.filter((each) => cluster === undefined || each.cluster === cluster);
    if (chosen !== undefined && another === undefined) return chosen;
    const where = this.directories.join(', ');
    if (all.length === 0)
      throw new ArchiveError('cluster', `found no archive files and no scheduled backups in ${where}`);
    const what = cluster === undefined ? `files of ${all.length} clusters` : `no files of cluster ${hex16(cluster)}`;
    const ids = all.map((each) => `${hex16(each.cluster)} (newest file ${new Date(newestOf(each)).toISOString()})`);
    throw new ArchiveError('cluster', `found ${what} in ${where}: give --cluster-id with ${ids.join(' or ')}`);
  }

  /** Checks the checksum of each block once. Backups count by their names. */
  async survey(cluster: ClusterId, progress?: Progress): Promise<ArchiveSurvey> {
    const found = await this.#find(cluster);
    const summaries = await this.#summarize(found.files, progress);
    const spans = summaries.flatMap((summary) => summary.spans);
    return {
      ...found,
      ...coverageOf(spans, found.backups, lastLost(summaries)),
      bytes: summaries.reduce((sum, { bytes }) => sum + bytes, 0),
      damaged: summaries.flatMap(({ file, damaged }) => [...damaged].map((at) => ({ path: file.path, at }))),
    };
  }

  /** The last whole revision in the member's files, or 0. */
  async lastRevision(cluster: ClusterId, member: string): Promise<number> {
    const { files } = await this.#find(cluster, member);
    for (const file of [...files].reverse()) {
      const span = (await this.#summary(file)).spans.at(-1);
      if (span !== undefined) return span.last;
    }
    return 0;
  }

  /** Whole revisions in their order. A record is a view of its block, so copy what you keep. */
  async *revisions(cluster: ClusterId, walk: Walk): AsyncGenerator<ArchivedRevision> {
    const { first, last = Infinity, onGap = refuseGap } = walk;
    if (first > last) return;
    const { files } = await this.#find(cluster);
    let expected = first;
    // [safety] The revision before is compared too, so that one history is not continued with another of the same id.
    for await (const copies of readCopies(this.disk, files, { first: first - 1, last }, true)) {
      const merged = mergeRevision(copies);
      if (merged.revision < first) continue;
      if (merged.revision > expected) onGap({ first: expected, last: merged.revision - 1 });
      expected = merged.revision + 1;
      yield merged;
    }
    if (expected <= last && last < Infinity) onGap({ first: expected, last });
  }

  /** Refuses a time before the archive, a time in a gap, and a time that the clocks make ambiguous. */
  async revisionAt(cluster: ClusterId, time_ms: number): Promise<ArchiveMoment> {
    const { files, backups } = await this.#find(cluster);
    const summaries = await this.#summarize(files);
    const spans = summaries.flatMap((summary) => summary.spans);
    const range = decidingRange(spans, time_ms);
    const deciding = summaries.filter((each) => (each.spans.at(-1)?.last ?? 0) >= range.first).map(({ file }) => file);
    const moment = await findMoment(readCopies(this.disk, deciding, range, false), backups, time_ms);
    const lost = { first: moment.revision + 1, last: lastLost(summaries) };
    return moment.next === undefined && lost.first <= lost.last ? refuseGap(lost) : moment;
  }

  /** A range that includes all revisions and gaps between two times. */
  async rangeAround(cluster: ClusterId, since_ms: number, until_ms: number): Promise<RevisionRange> {
    const spans = (await this.#summarize((await this.#find(cluster)).files)).flatMap((summary) => summary.spans);
    return { first: decidingRange(spans, since_ms - 1).first, last: decidingRange(spans, until_ms).last };
  }

  /** The time and user of those revisions that are archived. It reads a few blocks for each, and inflates none. */
  async stamps(cluster: ClusterId, revisions: readonly number[], member?: string): Promise<Map<number, Stamp>> {
    const byMember = new Map<string, FoundFile[]>();
    for (const file of (await this.#find(cluster, member)).files) append(byMember, file.member, file);
    const wanted = [...revisions].sort((a, b) => a - b);
    const copies = new Map<number, Copy[]>();
    for (const files of byMember.values()) {
      for (const [at, file] of files.entries()) {
        // After a failed write, a file may overlap the member's next file.
        const end = files[at + 2]?.revision ?? Infinity;
        let page: readonly Stamp[] | void = [];
        for (const revision of wanted.filter((each) => each >= file.revision && each < end)) {
          if (revision > (page.at(-1)?.revision ?? 0)) {
            page = (await readRevisions(this.disk, file, revision, false).next()).value;
          }
          if (page === undefined) break;
          const entry = page.find((stamp) => stamp.revision === revision);
          if (entry !== undefined) append(copies, revision, { file, entry });
        }
      }
    }
    return new Map(Array.from(copies, ([revision, each]) => [revision, mergeStamps(each)]));
  }

  /** The changes of users and roles that were made while the store had a revision from `first` to `last`. */
  async authChanges(cluster: ClusterId, first: number, last: number): Promise<AuthChange[]> {
    const copies = new Map<number, Copy<AuthChange>[]>();
    for (const { file, auth } of await this.#summarize((await this.#find(cluster)).files)) {
      for (const entry of auth) {
        if (entry.revision >= first && entry.revision <= last) append(copies, entry.index, { file, entry });
      }
    }
    const changes = [...copies.values()].map((each) => ({ ...(each[0]?.entry as AuthChange), ...mergeStamps(each) }));
    return changes.sort((a, b) => a.index - b.index);
  }

  async #find(cluster: ClusterId, member?: string): Promise<ClusterFiles> {
    const { files = [], backups = [] } = (await this.clusters()).find((each) => each.cluster === cluster) ?? {};
    const wanted = (file: FoundFile): boolean => member === undefined || file.member === nameInFile(member);
    return { cluster, files: files.filter(wanted), backups };
  }

  async #summarize(files: readonly FoundFile[], progress?: Progress): Promise<FileSummary[]> {
    const summaries = [];
    for (const file of files) {
      summaries.push(await this.#summary(file));
      progress?.(summaries.length, files.length);
    }
    return summaries;
  }

  async #summary(file: FoundFile): Promise<FileSummary> {
    const bytes = await this.disk.size(file.path);
    const known = this.#summaries.get(file.path);
    const summary = known !== undefined && known.bytes <= bytes ? known : new FileSummary(file);
    this.#summaries.set(file.path, summary);
    await summary.update(this.disk, bytes);
    return summary;
  }
}
