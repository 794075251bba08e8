/** Members with stores in memory, whose archivers and backups share a real directory, and restores from it. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { Archiver } from '../../../actors/backup-schedule/archive/archiver.js';
import { SerialDisk } from '../../../actors/backup-schedule/archive/serial-disk.js';
import { readArchiveInto } from '../../../cli/restore/from-archive.js';
import { restoreOptions } from '../../../cli/restore/options.js';
import type { CommandBody, CommandResult } from '../../../common/operations/commands.js';
import { resolveOptions } from '../../../server/config/config.js';
import { serveOptions } from '../../../server/options/node-options.js';
import { realClock } from '../../../server/system/clock.js';
import { Archive } from '../../../store/archive/archive.js';
import { FileDisk } from '../../../store/engine/file-disk.js';
import { reachOf } from '../../../store/restore/reach.js';
import { contentOf, PagedEngines } from '../../model/store-content.js';
import { temporaryDirectory } from '../../support/directories.js';
import { memoryStore } from '../../support/memory-store.js';
import { until } from '../../support/until.js';
import { exportBytes } from '../etcd-file/files.js';
import { clusterOf, Driver } from '../kv-steps.js';
import { ROOT_USER } from '../random-operations.js';

const cluster = clusterOf(0xabn);
const ignore = (): void => undefined;
const logger = { info: ignore, warn: ignore, error: ignore };
const node = { isCorrupt: () => false, isLate: () => false, requestFlush: ignore, catchUp: async () => undefined };

export const atTime = (time_ms: number) => ({ 'to-time': new Date(time_ms).toISOString() });

export function archivingMembers(t: TestContext) {
  const directory = temporaryDirectory();
  const world = { wall_ms: Date.parse('2020-01-01T00:00:00Z') };
  const setTimeout = (run: () => void, delay_ms: number) => realClock.setTimeout(run, delay_ms < 1_000 ? 2 : 60_000);
  const clock = { ...realClock, wall_ms: () => world.wall_ms, setTimeout };
  const disk = new FileDisk(directory);
  const running = new Set<Archiver>();
  const stop = async (isClean = true): Promise<void> => {
    for (const archiver of running) archiver.stop();
    for (const archiver of running) await archiver.close(isClean);
    running.clear();
  };
  t.after(() => stop(false));
  /** A member with an empty store. */
  const member = async (name = 'n1') => {
    const engines = new PagedEngines();
    const kv = await memoryStore(engines);
    const driver = new Driver(kv);
    const setup = { ports: { kv, clock, logger }, cluster, directory, member: name, keep_ms: 1e9, bytes_max: 1e9 };
    return {
      kv,
      content: () => contentOf(kv, engines),
      /** Resolves with the last result. */
      run: async (...commands: readonly CommandBody[]) => {
        let result: CommandResult | undefined;
        for (const operation of commands) {
          world.wall_ms += 700;
          result = await driver.run({ operation, principal: ROOT_USER });
        }
        return result;
      },
      start: async () => {
        const archiver = new Archiver({ ...setup, ...node, disk: new SerialDisk(disk, clock) });
        running.add(archiver);
        await until('the archive is surveyed', () => archiver.state().survey !== null, { every_ms: 2 });
      },
      archived: async () => {
        const isArchived = (): boolean => [...running].every((each) => each.state().revision >= kv.status.revision);
        await until('all is archived', isArchived, { every_ms: 2 });
      },
      /** Resolves with the file's path. */
      backUp: async () => {
        const time = new Date(world.wall_ms).toISOString().replace(/:|\.\d+/g, '');
        const path = join(directory, `${time}-00000000000000ab-${name}-r${kv.status.revision}.db`);
        writeFileSync(path, await exportBytes(kv));
        return path;
      },
    };
  };
  const restore = async (target: Record<string, string> = {}, from = directory) => {
    const flags = { ...target, 'auto-peer-key': 'true' };
    const values = resolveOptions({ ...serveOptions, ...restoreOptions }, { flags, environment: {} });
    const engines = new PagedEngines();
    const engine = await engines.open('state');
    const { digest } = await readArchiveInto(engine, [from], values, t.signal);
    await engine.close();
    const kv = await memoryStore(engines, 'state');
    await kv.verify();
    return { content: await contentOf(kv, engines), digest };
  };
  const survey = () => new Archive(disk, [directory]).survey(cluster, { checksBackups: true });
  const reach = async () => reachOf(new Archive(disk, [directory]), await survey());
  return { directory, world, member, stop, restore, survey, reach };
}
