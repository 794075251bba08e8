/**
 * Reads the *archive*: the files in which members record every change, so that a backup can be restored to a later
 * moment. The files may be in several directories, which members and clusters may share. This class never writes.
 *
 * Each member writes its own files, so a revision may have several *copies*, which are merged (merge.ts). A revision's
 * *stamp* is its time and its user. A file's *summary* lists its *spans*, the runs of consecutive revisions in it
 * (file-summary.ts).
 */
import { join } from 'node:path';
import { hex16 } from '../../common/base/bytes.js';
import type { ClusterId } from '../../common/raft-types.js';
import { nameInFile } from '../member-file-name.js';
import { coverageOf, keptFrom } from '../../common/archive-coverage.js';
import type { KnownState } from './divergence.js';
import { type ArchiveDisk, matchesHash, readLastChanges, readStamps } from './file-reader.js';
import {
  type ArchivedRevision,
  type ArchiveEnds,
  ArchiveError,
  type ArchiveSurvey,
  type AuthChange,
  type ClusterFiles,
  COPY_INDEX,
  type FoundFile,
  refuseGap,
  type RevisionRange,
  type Span,
  type Stamp,
} from './types.js';
import { FileSummary } from './file-summary.js';
import { type Copy, mergeRevision, mergeStamps, readCopies } from './merge.js';
import { type ArchiveMoment, decidingRange, findMoment } from './moment.js';
import { isAbandonedName, parseArchiveName, parseBackupName } from './names.js';

interface Walk {
  readonly first: number;
  /** By default, the walk goes to the archive's end. */
  readonly last?: number | undefined;
  /** Called for missing revisions. By default, a gap is an error. */
  readonly onGap?: ((gap: RevisionRange) => void) | undefined;
}

interface SurveyOptions {
  readonly progress?: (done_files: number, total_files: number) => void;
  /** Checks the backups' hashes. Otherwise a backup is trusted on its name alone. */
  readonly checksBackups?: boolean;
  /** Reads all files again. Otherwise each block and each backup is checked only once. */
  readonly recheck?: boolean;
}

/** When the cluster's newest file was begun. */
const newestOf = ({ files, backups }: ClusterFiles): number =>
  [...files, ...backups].reduce((newest, { stamp_ms }) => Math.max(newest, stamp_ms), 0);

/** The highest revision that was probably lost to damage, or 0. */
const lastLost = (summaries: readonly FileSummary[]): number =>
  summaries.reduce((last, { lost }) => Math.max(last, lost), 0);

export class Archive {
  /** Caches what was read from the archive files and backups, by path. */
  readonly #summaries = new Map<string, FileSummary>();
  readonly #backups = new Map<string, { readonly bytes: number; readonly isIntact: boolean }>();

  constructor(
    private readonly disk: ArchiveDisk,
    private readonly directories: readonly string[],
  ) {}

  /** Lists the files by cluster, and opens none. The cluster with the newest file comes last. */
  async clusters(): Promise<ClusterFiles[]> {
    const files = new Map<ClusterId, FoundFile[]>();
    const backups = new Map<ClusterId, FoundFile[]>();
    const gone = new Set([...this.#summaries.keys(), ...this.#backups.keys()]);
    for (const directory of new Set(this.directories)) {
      for (const name of await this.disk.list(directory)) {
        const path = join(directory, name);
        const backup = parseBackupName(name);
        const named = backup ?? parseArchiveName(name);
        if (named !== undefined) (backup ? backups : files).getOrInsert(named.cluster, []).push({ ...named, path });
        gone.delete(path);
      }
    }
    for (const path of gone) {
      this.#summaries.delete(path);
      this.#backups.delete(path);
    }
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
    if (all.length === 0) {
      throw new ArchiveError('cluster', `found no archive files and no scheduled backups in ${where}`);
    }
    const what = cluster === undefined ? `files of ${all.length} clusters` : `no files of cluster ${hex16(cluster)}`;
    const ids = all.map((each) => `${hex16(each.cluster)} (newest file ${new Date(newestOf(each)).toISOString()})`);
    throw new ArchiveError('cluster', `found ${what} in ${where}: give --cluster-id with ${ids.join(' or ')}`);
  }

  /** What the cluster's files cover, where they have gaps or damage, and how large they are. */
  async survey(cluster: ClusterId, options: SurveyOptions = {}): Promise<ArchiveSurvey> {
    if (options.checksBackups) await this.#checkBackups((await this.#find(cluster)).backups, options);
    // List the files again, so that a backup that its member has just removed is not reported as damaged.
    const { files, backups: named } = await this.#find(cluster);
    const broken = named.filter(({ path }) => this.#backups.get(path)?.isIntact === false);
    const backups = named.filter((backup) => !broken.includes(backup));
    const summaries = await this.#summarize(files, options);
    const spans = summaries.flatMap((each) => each.spans.map((span) => ({ ...span, member: each.file.member })));
    const kept_from = keptFrom(spans);
    const { archived, restorable, gaps } = coverageOf(spans, backups, lastLost(summaries), kept_from);
    const blocks = summaries.flatMap(({ file, damaged }) => [...damaged.keys()].map((at) => ({ path: file.path, at })));
    return {
      cluster,
      files,
      backups,
      archived,
      restorable: await this.#withExactBegin(cluster, restorable),
      gaps,
      kept_from,
      bytes: summaries.reduce((sum, { bytes }) => sum + bytes, 0),
      backup_bytes: named.reduce((sum, { path }) => sum + (this.#backups.get(path)?.bytes ?? 0), 0),
      damaged: [...blocks, ...broken.map(({ path }) => ({ path, at: 0 }))],
      damaged_after: summaries.flatMap(({ damaged }) => [...damaged.values()]),
      abandoned: await this.#abandoned(cluster),
    };
  }

  /** Finds the end of each member's archive, by reading its files backwards until one has a whole revision. */
  async ends(cluster: ClusterId): Promise<ArchiveEnds> {
    const found = await this.#find(cluster);
    const members = new Map<string, KnownState>();
    let auth_step = 0;
    for (const file of [...found.files].reverse()) {
      if (members.has(file.member)) continue;
      const { spans, auth } = await this.#summary(file);
      for (const { accounts } of auth) auth_step = Math.max(auth_step, accounts?.to ?? 0);
      const last = spans.at(-1)?.last;
      if (last !== undefined) members.set(file.member, await readLastChanges(this.disk, file, last));
    }
    return { ...found, members, auth_step };
  }

  /** Whole revisions in their order. A record is a view of its block, so copy what you keep. */
  async *revisions(cluster: ClusterId, walk: Walk): AsyncGenerator<ArchivedRevision> {
    const { first, last = Infinity, onGap = refuseGap } = walk;
    if (first > last) return;
    const { files } = await this.#find(cluster);
    let expected = first;
    // [safety] The previous revision is compared too, to detect two histories that have the same cluster id.
    for await (const copies of readCopies(this.disk, files, { first: first - 1, last }, true)) {
      const merged = mergeRevision(copies);
      if (merged.revision < first) continue;
      if (merged.revision > expected) onGap({ first: expected, last: merged.revision - 1 });
      expected = merged.revision + 1;
      yield merged;
    }
    if (expected <= last && last < Infinity) onGap({ first: expected, last });
  }

  /** The revision at a time. Throws if the time is before the archive, in a gap, or ambiguous because of the clocks. */
  async revisionAt(cluster: ClusterId, time_ms: number): Promise<ArchiveMoment> {
    const { files, backups } = await this.#find(cluster);
    const summaries = await this.#summarize(files);
    const spans = summaries.flatMap((summary) => summary.spans);
    const range = decidingRange(spans, time_ms);
    const deciding = summaries.filter((each) => (each.spans.at(-1)?.last ?? 0) >= range.first).map(({ file }) => file);
    const moment = await findMoment(readCopies(this.disk, deciding, range, false), backups, time_ms);
    const lost = { first: moment.revision + 1, last: lastLost(summaries) };
    const isAfterEnd = moment.next === undefined && moment.time_ms < time_ms;
    if (isAfterEnd && lost.first <= lost.last) refuseGap(lost);
    return moment;
  }

  /** A range that includes all revisions and gaps between two times. */
  async rangeAround(cluster: ClusterId, since_ms: number, until_ms: number): Promise<RevisionRange> {
    const spans = (await this.#summariesOf(cluster)).flatMap((summary) => summary.spans);
    return { first: decidingRange(spans, since_ms - 1).first, last: decidingRange(spans, until_ms).last };
  }

  /** The time and user of those revisions that are archived. It reads a few blocks for each, and inflates none. */
  async stamps(cluster: ClusterId, revisions: readonly number[], member?: string): Promise<Map<number, Stamp>> {
    const byMember = new Map<string, FoundFile[]>();
    for (const file of (await this.#find(cluster, member)).files) byMember.getOrInsert(file.member, []).push(file);
    const wanted = [...revisions].sort((a, b) => a - b);
    const copies = new Map<number, Copy[]>();
    for (const files of byMember.values()) {
      for (const [at, file] of files.entries()) {
        // After a failed write, a file may overlap the member's next file, but not the file after that.
        const end = files[at + 2]?.revision ?? Infinity;
        const inFile = wanted.filter((revision) => revision >= file.revision && revision < end);
        for (const entry of await readStamps(this.disk, file, inFile))
          copies.getOrInsert(entry.revision, []).push({ file, entry });
      }
    }
    return new Map(Array.from(copies, ([revision, each]) => [revision, mergeStamps(each)]));
  }

  /** The changes of users and roles that were made while the store had a revision from `first` to `last`. */
  async authChanges(cluster: ClusterId, first: number, last: number): Promise<AuthChange[]> {
    const copies = new Map<number, Copy<AuthChange>[]>();
    for (const { file, auth } of await this.#summariesOf(cluster)) {
      for (const entry of auth) {
        const isWanted = entry.index !== COPY_INDEX && entry.revision >= first && entry.revision <= last;
        if (isWanted) copies.getOrInsert(entry.index, []).push({ file, entry });
      }
    }
    const changes = [...copies.values()].map((each) => {
      // The files of 0.2.0 lack `accounts`.
      const fullest = each.find(({ entry }) => entry.accounts !== undefined) ?? each[0];
      return { ...(fullest?.entry as AuthChange), ...mergeStamps(each) };
    });
    return changes.sort((a, b) => a.index - b.index);
  }

  /** All changes of users and roles, and then the copies of all users and roles. */
  async authHistory(cluster: ClusterId): Promise<AuthChange[]> {
    const summaries = await this.#summariesOf(cluster);
    const copies = summaries.flatMap(({ auth }) => auth.filter(({ index }) => index === COPY_INDEX));
    return [...(await this.authChanges(cluster, 0, Infinity)), ...copies];
  }

  async #find(cluster: ClusterId, member?: string): Promise<ClusterFiles> {
    const { files = [], backups = [] } = (await this.clusters()).find((each) => each.cluster === cluster) ?? {};
    const wanted = (file: FoundFile): boolean => member === undefined || file.member === nameInFile(member);
    return { cluster, files: files.filter(wanted), backups };
  }

  async #checkBackups(backups: readonly FoundFile[], { recheck }: SurveyOptions): Promise<void> {
    for (const { path } of backups) {
      const bytes = await this.disk.size(path);
      if (this.#backups.get(path)?.bytes === bytes && !recheck) continue;
      this.#backups.set(path, { bytes, isIntact: await matchesHash(this.disk, path, bytes) });
    }
  }

  /** A backup's name gives its time only roughly. The next revision's time is exact, and is taken if it is earlier. */
  async #withExactBegin(cluster: ClusterId, spans: readonly Span[]): Promise<Span[]> {
    const following = spans.filter(({ first, last }) => first < last).map(({ first }) => first + 1);
    const stamps = await this.stamps(cluster, following);
    return spans.map((span) => {
      const first_ms = Math.min(span.first_ms, stamps.get(span.first + 1)?.time_ms ?? Infinity);
      return { ...span, first_ms };
    });
  }

  async #abandoned(cluster: ClusterId): Promise<string[]> {
    const paths = [];
    for (const directory of new Set(this.directories)) {
      const names = (await this.disk.list(directory)).filter((name) => isAbandonedName(name, cluster));
      paths.push(...names.map((name) => join(directory, name)));
    }
    return paths;
  }

  async #summariesOf(cluster: ClusterId): Promise<FileSummary[]> {
    const { files } = await this.#find(cluster);
    return this.#summarize(files);
  }

  async #summarize(files: readonly FoundFile[], { progress, recheck }: SurveyOptions = {}): Promise<FileSummary[]> {
    const summaries = [];
    for (const file of files) {
      summaries.push(await this.#summary(file, recheck));
      progress?.(summaries.length, files.length);
    }
    return summaries;
  }

  async #summary(file: FoundFile, recheck = false): Promise<FileSummary> {
    const bytes = await this.disk.size(file.path);
    const known = this.#summaries.get(file.path);
    const summary = known !== undefined && known.bytes <= bytes && !recheck ? known : new FileSummary(file);
    // Concurrent readers share a new summary at once. During a recheck they use the old summary until it is done.
    if (!recheck) this.#summaries.set(file.path, summary);
    await summary.update(this.disk, bytes);
    this.#summaries.set(file.path, summary);
    return summary;
  }
}
