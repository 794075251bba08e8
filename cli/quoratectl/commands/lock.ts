/** `lock`: holds a named lock until it is interrupted, or for as long as a program runs. */
import { once } from 'node:events';
import type { Command } from 'commander';
import type { KeyValue } from '../../../client/types.js';
import { EMPTY, fromText } from '../../../common/base/bytes.js';
import type { Held } from '../cluster/lock-session.js';
import { defineCommand } from '../command-context.js';
import type { Run, CommandContext } from '../command-context.js';
import { CommandFailure, exitCodes, lossWarning, usageWithExample } from '../command-error.js';
import { refuseZeroTtl, timeFlag } from '../command-line/flags.js';
import { getOutput } from './get.js';

const description = `Without a command, this prints the lock's key and holds the lock until Ctrl-C or SIGTERM.

With a command, it holds the lock while the command runs, and exits with the command's exit code.
The command gets the key in ETCD_LOCK_KEY and a fencing token in ETCD_LOCK_REV. Before the lock is
released, the command and its children are stopped with SIGTERM, then SIGKILL.

Examples:
  quoratectl lock migration -- ./migrate.sh
  quoratectl lock nightly --ttl 30 -- ./backup.sh`;

const DEFAULT_TTL_SECONDS = 10;
const KILL_AFTER_SECONDS = 10;

export const lockCommand = (): Command =>
  defineCommand('lock', 'Hold a lock, optionally while a command runs', lock)
    .usage('<name> [-- command...]')
    .summary(description)
    .addOption(timeFlag('--ttl', 1_000, 'How long the lock outlives a crashed holder').default(DEFAULT_TTL_SECONDS))
    .addOption(
      timeFlag('--kill-after', 1_000, 'Time the command gets to exit before SIGKILL').default(KILL_AFTER_SECONDS),
    );

const lock: Run<{ readonly ttl: number; readonly killAfter: number }> = async (context, words, { ttl, killAfter }) => {
  const [name, ...program] = words;
  if (name === undefined) {
    const needed = 'lock takes a lock name argument and an optional command to execute';
    throw usageWithExample(needed, 'a name', 'lock nightly -- ./backup.sh');
  }
  refuseZeroTtl('--ttl', ttl);
  const signal = context.terminal.interruption();
  const client = await context.client();
  const held = await unlessInterrupted(signal, client.lock(name, { ttlMs: ttl * 1_000, signal }));
  await whileHeld(held, async () => {
    if (program.length === 0) return show(context, held);
    const { runLocked } = await import('../job/locked-job.js');
    await runLocked(context.terminal, held, program, killAfter * 1_000);
  });
};

/** An interrupted wait fails with Go's error text. */
export async function unlessInterrupted(signal: AbortSignal, taking: Promise<Held>): Promise<Held> {
  try {
    return await taking;
  } catch (error) {
    throw signal.aborted ? new CommandFailure(exitCodes.error, 'context canceled') : error;
  }
}

/** Always releases at the end. An earlier error takes precedence over a failed release. */
export async function whileHeld(held: Held, work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    await held.release().catch(() => undefined);
    throw error;
  }
  await held.release();
}

async function show(context: CommandContext, held: Held): Promise<void> {
  // etcdctl prints an empty value, and scripts rely on that.
  await showHeld(context, held, 'lock lost on init', { value: EMPTY });
  await untilInterrupted(context, held, 'session expired');
}

/** Prints the stored key, overlaid with the fields of `shown`. Fails with the text `lost` if the key is gone. */
export async function showHeld(
  context: CommandContext,
  held: Held,
  lost: string,
  shown: Partial<KeyValue> = {},
): Promise<void> {
  const client = await context.client();
  const response = await Promise.race([client.kv.get(fromText(held.key)), held.lost]);
  if (response instanceof Error || response.kvs.length === 0) throw new CommandFailure(exitCodes.error, lost);
  await context.print(getOutput, { ...response, kvs: response.kvs.map((kv) => ({ ...kv, ...shown })) });
  context.terminal.flush();
}

/** Waits for a signal. Fails with the text `lost` if the lock or leadership is lost before. */
export async function untilInterrupted({ terminal }: CommandContext, held: Held, lost: string): Promise<void> {
  const signal = terminal.interruption();
  if (signal.aborted) return;
  const end = await Promise.race([once(signal, 'abort'), held.lost]);
  if (!(end instanceof Error)) return;
  terminal.complain(lossWarning(end));
  throw new CommandFailure(exitCodes.error, lost);
}
