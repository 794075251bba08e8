/**
 * Gets the state out of a member's data directory that may be damaged. It only reads the directory.
 *
 * The rows of the store are found by their checksums, and the Raft log is applied on top. Where the log reaches back
 * far enough, it replaces the damaged part of the store. The result is complete if it starts from a state that the
 * store's own counts confirm, and the log has every later entry. Anything else is reported as a loss.
 *
 * A *row* is a key and value as RocksDB stores them. RocksDB numbers its writes, so the rows up to a *sequence* number
 * form an earlier state of the store. The *start* is the state on which the log is replayed, and a *finding* describes
 * a damaged or missing file.
 */
import { createHash } from 'node:crypto';
import { type Accounts, ROOT, type User } from '../../common/auth/accounts.js';
import { decodeCommand } from '../../common/formats/codec.js';
import type { Entry } from '../../common/raft-types.js';
import { counted, grouped } from '../../common/text/amounts.js';
import { KEPT } from '../engine/opening/kept-files.js';
import type { Engine, EngineFactory } from '../engine/ports.js';
import { DamagedError } from '../errors.js';
import { type FileAccounts, unlessEmpty } from '../etcd-file/accounts.js';
import type { ImportSource } from '../restore/import-state.js';
import { UNKNOWN_TTL_MS } from '../restore/past-state.js';
import { numberOfKey, prefixRange, revisionPrefix } from '../rows/keys.js';
import { EMPTY_MARK } from '../state/index-journal.js';
import { PAGE_BYTES } from '../tables/replicated-table.js';
import { findLog, type FoundLog, hasEntries } from './found-log.js';
import { findState, type FoundState } from './found-state.js';
import { changesIn, replay, type Replayed, type Start, type Work } from './replay.js';
import { RowVersions } from './row-versions.js';
import { listStores, scanStore, STORE, type StoreFiles } from './store-files.js';

export interface Salvaged extends ImportSource {
  readonly auth: FileAccounts | null;
  /** The damaged and missing files. */
  readonly findings: readonly string[];
  /** Empty if the state is complete. */
  readonly losses: readonly string[];
  /** The log ends before the store, so it cannot tell whether there were later writes. */
  readonly isLogBehind: boolean;
}

interface Job {
  readonly root: string;
  readonly engines: EngineFactory;
  readonly work: Work;
  readonly log: FoundLog;
  readonly stores: readonly string[];
}

/** The sequence number at which the store is empty. */
const BEFORE_ALL_WRITES = -1;
const FORMAT_1 = 'A store of format 1 has no checksums, and cannot be salvaged';

/** The result is valid until `use` resolves. It is held in scratch engines below `store/`, which are then removed. */
export async function salvage<T>(
  root: string,
  engines: EngineFactory,
  work: Work,
  use: (salvaged: Salvaged) => Promise<T>,
): Promise<T> {
  const log = await findLog(root);
  const job = { root, engines, work, log, stores: await listStores(root) };
  return withRecovered(job, await chooseStore(job), async ({ files, start, replayed, losses }, engine) => {
    const { state } = replayed;
    const { revision, compact_revision } = state.overlay;
    const auth = losses.length > 0 ? accountsAfterLoss(state.auth, log.entries) : accountsOf(state.auth);
    const leases = [...state.leases.all()].sort((a, b) => (a.id < b.id ? -1 : 1));
    const records = () => engine.iterate(...prefixRange(revisionPrefix), PAGE_BYTES);
    const hash = createHash('sha256').update(`${revision} ${compact_revision} ${JSON.stringify(auth)}`);
    for (const { id, ttl_ms, remaining_ms } of leases) hash.update(` ${id}:${ttl_ms}:${remaining_ms}`);
    for await (const page of records()) for (const [key, record] of page) hash.update(key).update(record);
    return use({
      sha256: hash.digest('hex'),
      revision,
      compact_revision,
      leases: () => leases,
      history: () => changesIn(records()),
      auth,
      findings: [...files.findings, ...log.findings],
      losses,
      isLogBehind: log.last < start.index,
    });
  });
}

async function withScratch<T>(engines: EngineFactory, name: string, use: (engine: Engine) => Promise<T>): Promise<T> {
  const engine = await engines.open(`${STORE}/${name}`);
  try {
    return await use(engine);
  } finally {
    // A failed close does not matter, because the engine is destroyed next.
    await engine.close().catch(() => undefined);
    await engines.destroy(`${STORE}/${name}`);
  }
}

function withRecovered<T>(
  job: Job,
  store: string,
  use: (recovered: Recovered, engine: Engine) => Promise<T>,
): Promise<T> {
  return withScratch(job.engines, 'replayed', async (engine) => {
    const recovered = await withScratch(job.engines, 'rows', async (scratch) => {
      const rows = new RowVersions(scratch, job.work.step);
      return recover(job, store, rows, engine).finally(() => rows.idle());
    });
    return use(recovered, engine);
  });
}

async function recover(job: Job, store: string, rows: RowVersions, engine: Engine) {
  const { root, log, work } = job;
  const files = await scanFirstWithData(job, store, rows);
  const all = await findState(rows, Infinity);
  const start = await chooseStart(rows, all, files, log);
  const replayed = await replay(rows, log, start, engine, work);
  const losses = lossesOf(start, all, log, replayed);
  if (losses.length > 0 && rows.isEmpty && log.entries.length === 0) {
    throw new DamagedError(`${root} has no readable data in log/ or ${STORE}/. ${FORMAT_1}`);
  }
  return { files, all, start, replayed, losses };
}

type Recovered = Awaited<ReturnType<typeof recover>>;

/** The store that the log names, or its kept files (engine/opening/kept-files.ts) if more can be saved from those. */
async function chooseStore(job: Job): Promise<string> {
  const store = job.log.stateDirectory ?? job.stores[0] ?? `${STORE}/0`;
  if (!job.stores.includes(store + KEPT)) return store;
  const outcomeOf = (directory: string): Promise<Outcome> =>
    withRecovered(job, directory, async ({ all, replayed, losses }) => ({
      ...all,
      complete_revision: losses.length === 0 ? replayed.state.overlay.revision : -1,
    }));
  return isBetter(await outcomeOf(store + KEPT), await outcomeOf(store)) ? store + KEPT : store;
}

/** What was found in a store. `complete_revision` is the revision of the result, or -1 if it has losses. */
type Outcome = FoundState & { readonly complete_revision: number };

function isBetter(one: Outcome, other: Outcome): boolean {
  // [safety] A result is not complete if the other store has later revisions.
  const isComplete = one.complete_revision >= other.last_revision;
  const isOtherComplete = other.complete_revision >= one.last_revision;
  if (isComplete !== isOtherComplete) return isComplete;
  if (one.last_revision !== other.last_revision) return one.last_revision > other.last_revision;
  if (one.mark.index !== other.mark.index) return one.mark.index > other.mark.index;
  return one.missing_records <= other.missing_records;
}

/** Scans the store `first`. If that is empty, tries the other `stores`. */
async function scanFirstWithData({ root, stores }: Job, first: string, rows: RowVersions): Promise<StoreFiles> {
  const files = await scanStore(root, first, rows);
  for (const store of stores.filter((each) => each !== first)) {
    if (!rows.isEmpty) break;
    const other = await scanStore(root, store, rows);
    const findings = [`${first} has no data, so ${store} was read`, ...other.findings];
    if (!rows.isEmpty) return { ...other, findings, intact_sequence: BEFORE_ALL_WRITES };
  }
  return files;
}

/**
 * Chooses the state on which the log is replayed. `all` is the state with every row that was found. The first of these
 * that the log continues is chosen: the state up to the first damage, the empty state, and the state up to the first
 * damage of a write-ahead log. Only the first two are exact. The last resort is everything that was found.
 */
async function chooseStart(rows: RowVersions, all: FoundState, files: StoreFiles, log: FoundLog): Promise<Start> {
  for (const sequence of [files.intact_sequence, BEFORE_ALL_WRITES]) {
    const found = sequence === Infinity ? all : await findState(rows, sequence);
    if (found.isWhole && logContinues(found, all, files, log)) return { ...found.mark, found, isExact: true };
  }
  await addOrphans(rows, all, files);
  const logged = await findState(rows, files.logged_sequence);
  if (logContinues(logged, all, files, log)) return { ...logged.mark, found: logged, isExact: false };
  const found = await findState(rows, Infinity);
  // Each revision takes a log entry. Without a journal link, the applied index is unknown: apply the whole log.
  const index = found.mark.index === 0 ? 0 : found.mark.index + found.later_revisions;
  return { found, index, revision: found.last_revision, isExact: false };
}

/** Whether the log has every entry from the state `start` up to the store's end, and the next entry if there is one. */
function logContinues(start: FoundState, all: FoundState, files: StoreFiles, log: FoundLog): boolean {
  const store_index = all.mark.index + all.later_revisions;
  // [safety] Damage may hide later flushes, and a log that is behind would not show them.
  if (files.findings.length > 0 && log.last < store_index) return false;
  // [safety] An entry makes at most one revision. If the entries are too few to reach the store's revision, the other
  // revisions came from a restored backup, which `start` lacks.
  const entries = Math.max(log.last, store_index) - start.mark.index;
  if (start.mark.revision + entries < all.last_revision || lacksBackup(start, log)) return false;
  return hasEntries(log, start.mark.index, log.last > store_index ? store_index + 1 : store_index);
}

/** The cluster was restored from a backup, but this state is empty. The log does not contain the backup's data. */
const lacksBackup = ({ mark }: FoundState, log: FoundLog): boolean =>
  log.followsBackup && mark.revision === EMPTY_MARK.revision && mark.index === 0;

/**
 * Adds the orphans as rows: the values in blob files that no row refers to. An orphan from before the compaction may
 * belong to a deleted key. So these old orphans are used only if the data files are damaged, and lack more than half as
 * many records as there are old orphans.
 */
async function addOrphans(rows: RowVersions, { mark, missing_records }: FoundState, files: StoreFiles) {
  const areDataFilesIntact = files.logged_sequence < Infinity && files.intact_sequence === files.logged_sequence;
  const isOld = (key: Buffer): boolean => numberOfKey(key) <= mark.compact_revision;
  let old = 0;
  for await (const { key } of files.blobs.orphans()) old += Number(isOld(key));
  const takesOld = !areDataFilesIntact && old < 2 * missing_records;
  for await (const row of files.blobs.orphans()) if (takesOld || !isOld(row.key)) await rows.add(row);
}

function lossesOf(start: Start, all: FoundState, log: FoundLog, { state, gaps, lost_leases }: Replayed): string[] {
  const { missing_records, mark } = start.found;
  const losses = gaps.map(({ first, last }) => {
    const revisions = counted(last - first + 1, 'revision');
    return `log entries ${grouped(first)} to ${grouped(last)} are missing: up to ${revisions} lost`;
  });
  if (lacksBackup(start.found, log)) losses.push('the keys and users that this cluster was restored with are lost');
  if (missing_records > 0) {
    losses.push(`the store lacks ${grouped(missing_records)} of its ${counted(mark.records, 'revision')} of keys`);
  }
  const mayLackLastEntries = log.damaged_to > Math.max(log.last, start.index);
  const endsBeforeStore = state.overlay.revision < all.last_revision;
  if (mayLackLastEntries || endsBeforeStore) {
    losses.push(`the end of the Raft log is lost, with any revisions after ${grouped(state.overlay.revision)}`);
  }
  if (lost_leases > 0) {
    losses.push(`${counted(lost_leases, 'lease')} lost: the keys now expire after ${UNKNOWN_TTL_MS / 1000} s`);
  }
  if (losses.length === 0 && !start.isExact) losses.push('the store is damaged, and the log cannot replace that part');
  return losses;
}

/* ---- users and roles. [safety] Damage must not open the keys to all clients ---- */

const accountsOf = ({ enabled, revision, users, roles }: Accounts): FileAccounts | null =>
  unlessEmpty({ enabled, revision, users: [...users.values()], roles: [...roles.values()] });

/** Enables auth if there is any sign that it was enabled. A lost root user is recreated without a usable password. */
function accountsAfterLoss(auth: Accounts, entries: readonly Entry[]): FileAccounts | null {
  // Adding a user raises the auth revision. If the revision is too low, its row is lost, and with it the enabled flag.
  const isEnabledFlagLost = auth.users.size >= auth.revision;
  if (!auth.enabled && !isEnabledFlagLost && !showsAuthentication(entries, auth)) return accountsOf(auth);
  const users = new Map(auth.users);
  const revision = users.values().reduce((last, user) => Math.max(last, user.password_revision), auth.revision);
  const lostRoot: User = { name: ROOT, hash: '', no_password: false, password_revision: revision, roles: [] };
  const root = users.get(ROOT) ?? lostRoot;
  users.set(ROOT, { ...root, roles: [...new Set([...root.roles, ROOT])].sort() });
  return { enabled: true, revision, users: [...users.values()], roles: [...auth.roles.values()] };
}

/** Whether the log has a user's command or an `auth enable` that no `auth disable` follows. */
function showsAuthentication(entries: readonly Entry[], { isInUse }: Accounts): boolean {
  for (const entry of entries.toReversed()) {
    if (entry.kind !== 'command') continue;
    const { operation, principal } = decodeCommand(entry.data);
    const isByRoot = principal?.type === 'user' && principal.name === ROOT;
    // Rejected commands are logged too, so only root's `auth disable` counts.
    if (operation.type === 'auth.disable' && isByRoot) return false;
    if (operation.type === 'auth.enable' || principal?.type === 'user') return true;
    // Only a cluster with users logs a command's author. So if the state has no auth rows, they were all lost.
    if (principal !== undefined && !isInUse) return true;
  }
  return false;
}
