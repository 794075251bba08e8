/** `check datascale`: how much more memory a member takes with many keys in the store. */
import { fromText } from '../../../../common/base/bytes.js';
import type { CheckFlags, LoadName } from './shared.js';
import { cleanUp, loadOf, refuseKeys, printErrors } from './shared.js';
import { namesIn } from '../../../../server/config/client-settings.js';
import { exitCodes, SilentFailure } from '../../command-error.js';
import { connectWriters, randomKey, runLoad } from './load-generator.js';
import { showProgress } from './progress-bar.js';
import type { CommandContext } from '../../command-context.js';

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
  const client = await context.client();
  const writers = await connectWriters(context, load.writers);
  await refuseKeys(client, flags.prefix);
  const member =
    namesIn(context.globals.members)[0] ??
    (await client.cluster.memberList({ linearizable: false })).members[0]?.name ??
    '';
  const before = await memoryOf(context, member, 'before');
  terminal.out(
    `Start data scale check for work load [${load.keys} key-value pairs, ${PAIR_BYTES} bytes per key-value, ` +
      `${load.writers} concurrent clients].\n`,
  );
  let begun = 0;
  let written = 0;
  const bar = showProgress(terminal, load.keys, () => written);
  const prefix = fromText(flags.prefix);
  const takeTurn = async (): Promise<boolean> => {
    begun++;
    return begun <= load.keys;
  };
  const countWrite = (): void => {
    written++;
  };
  const report = await runLoad(
    writers,
    takeTurn,
    () => randomKey(prefix, PAIR_BYTES / 2),
    new Uint8Array(PAIR_BYTES / 2),
    countWrite,
    terminal.interruption(),
  );
  bar.finish();
  const after = await memoryOf(context, member, 'after');
  await cleanUp(client, terminal, flags);
  printErrors(terminal, report);
  if (report.errors.size > 0) throw new SilentFailure(exitCodes.error);
  terminal.out(`PASS: Approximate system memory used : ${((after - before) / MIB).toFixed(2)} MB.\n`);
}

async function memoryOf(context: CommandContext, member: string, when: 'before' | 'after'): Promise<number> {
  const { maintenance } = await context.client();
  const bytes = (await maintenance.status(member)).vitals?.residentMemoryBytes ?? 0;
  if (bytes > 0) return bytes;
  context.terminal.out(`FAIL: Could not read process_resident_memory_bytes ${when} the put operations.\n`);
  throw new SilentFailure(exitCodes.error);
}
