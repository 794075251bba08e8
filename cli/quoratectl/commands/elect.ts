/** `elect`: takes part in an election until it is interrupted, or prints each leader. */
import type { Command } from 'commander';
import { fromText } from '../../../common/base/bytes.js';
import { defineCommand } from '../command-context.js';
import type { Run, CommandContext } from '../command-context.js';
import { badArguments, CommandFailure, exitCodes, usageWithExample } from '../command-error.js';
import { boolFlag } from '../command-line/flags.js';
import { getOutput } from './get.js';
import { showHeld, unlessInterrupted, untilInterrupted, whileHeld } from './lock.js';

const TTL_MS = 60_000;

export const electCommand = (): Command =>
  defineCommand('elect', 'Campaign in an election, or follow who leads it', elect)
    .usage('<name> [proposal]')
    .addOption(boolFlag('-l, --listen', false, 'Print each new leader instead of campaigning'));

const elect: Run<{ readonly listen: boolean }> = async (context, words, { listen }) => {
  const [name, proposal] = words;
  if (name === undefined || words.length > 2) {
    const needed = 'elect takes one election name argument and an optional proposal argument';
    throw usageWithExample(needed, 'a name and the value to publish as leader', 'elect scheduler host1');
  }
  if (proposal === undefined && !listen) {
    throw badArguments('no proposal argument but -l not set; add a proposal to campaign, or -l to observe');
  }
  if (proposal !== undefined && listen) throw badArguments('proposal given but -l is set');
  const signal = context.terminal.interruption();
  await (proposal === undefined ? observe(context, name, signal) : campaign(context, name, proposal, signal));
};

async function campaign(context: CommandContext, name: string, proposal: string, signal: AbortSignal): Promise<void> {
  const client = await context.client();
  const held = await unlessInterrupted(signal, client.campaign(name, proposal, { ttlMs: TTL_MS, signal }));
  await whileHeld(held, async () => {
    await showHeld(context, held, 'elect: session expired');
    await untilInterrupted(context, held, 'elect: session expired');
  });
}

/** A leader's value is printed as in etcdctl: as a get without a count. */
async function observe(context: CommandContext, name: string, signal: AbortSignal): Promise<void> {
  const client = await context.client();
  const { header } = await client.kv.get(fromText(`${name}/`));
  const print = await context.printer(getOutput);
  context.terminal.exitWhenOutputCloses(exitCodes.success);
  for await (const kv of client.observe(name, signal)) {
    const revision = Math.max(header.revision, kv.modRevision);
    print({ header: { ...header, revision }, kvs: [kv], more: false, count: 0 });
    context.terminal.flush();
    if (context.terminal.isBacklogged()) await context.terminal.drain();
  }
  if (!signal.aborted) throw new CommandFailure(exitCodes.error, 'elect: observer lost');
}
