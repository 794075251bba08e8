/** `check datascale`: how much more memory a member takes with many keys in the store. */
import { fromText } from '../../../../machines/common/base/bytes.js';
import type { CheckFlags, LoadName } from './shared.js';
import { cleanUp, loadOf, refuseKeys, printErrors } from './shared.js';
import type { ClusterAccess } from '../../support/cluster.js';
import { exitCodes, SilentFailure } from '../../support/command-error.js';
import { connectWriters, randomKey, runLoad } from '../../support/load-generator.js';
import { showProgress } from '../../output/progress-bar.js';
import type { CommandContext } from '../../support/command-context.js';

interface DatascaleLoad {
  readonly keys: number;
  readonly writers: number;
}

const loads: Readonly<Record<LoadName, DatascaleLoad>> = {
  s: { keys: 10_000, writers: 50 },
  m: { keys: 100_000, writers: 200 },
  l: { keys: 1_000_000, writers: 500 },
  xl: { keys: 3_000_000, writers: 1_000 },
};

const PAIR_BYTES = 1_024;
const MIB = 1_024 * 1_024;

export async function checkDatascale(context: CommandContext, flags: CheckFlags): Promise<void> {
  const { terminal } = context;
  const load = loadOf(loads, flags.load);
  const cluster = await context.cluster();
  const writers = await connectWriters(context, load.writers);
  await refuseKeys(cluster, flags.prefix);
  const member = await watchedMember(context, cluster);
  const before = await memoryOf(context, cluster, member, 'before');
  terminal.out(
    `Start data scale check for work load [${load.keys} key-value pairs, ${PAIR_BYTES} bytes per key-value, ` +
      `${load.writers} concurrent clients].\n`,
  );
  let begun = 0;
  let written = 0;
  const bar = showProgress(terminal, load.keys, () => written);
  const prefix = fromText(flags.prefix);
  const report = await runLoad(
    writers,
    async () => begun++ < load.keys,
    () => randomKey(prefix, PAIR_BYTES / 2),
    new Uint8Array(PAIR_BYTES / 2),
    () => void written++,
  );
  bar.finish();
  const after = await memoryOf(context, cluster, member, 'after');
  await cleanUp(cluster, terminal, flags);
  if (!printErrors(terminal, report)) throw new SilentFailure(exitCodes.error);
  terminal.out(`PASS: Approximate system memory used : ${((after - before) / MIB).toFixed(2)} MB.\n`);
}

async function watchedMember(context: CommandContext, cluster: ClusterAccess): Promise<string> {
  const [named = ''] = context.globals.members.split(',').map((name) => name.trim());
  if (named !== '') return named;
  const { members } = await cluster.memberList({ linearizable: false });
  return members[0]?.name ?? '';
}

async function memoryOf(
  { terminal }: CommandContext,
  cluster: ClusterAccess,
  member: string,
  when: 'before' | 'after',
): Promise<number> {
  const bytes = (await cluster.status(member)).vitals?.residentMemoryBytes ?? 0;
  if (bytes > 0) return bytes;
  terminal.out(`FAIL: Could not read process_resident_memory_bytes ${when} the put operations.\n`);
  throw new SilentFailure(exitCodes.error);
}
