/** `profile`: saves a CPU profile of a running member. */
import type { Command } from 'commander';
import { limits } from '../../../../common/limits.js';
import { defineCommand, type Run } from '../../command-context.js';
import { badArguments, CommandFailure, exitCodes, usageWithExample } from '../../command-error.js';
import { boolFlag, durationFlag } from '../../command-line/flags.js';
import { formatDuration } from '../../go-format/numbers.js';
import { type Output, unsupportedFormat } from '../../output/printer.js';

interface Flags {
  readonly duration: number;
  readonly force: boolean;
}

const description = `The file is <member>.cpuprofile by default. Open it in Chrome's DevTools, VS Code or speedscope.
With authentication enabled, you need the root role.`;

const LONGEST = formatDuration(limits.profile_ms_max);

export const profileCommand = (): Command =>
  defineCommand('profile', 'Save a CPU profile of a running member', profile, ['members', 'files'])
    .usage('<member> [file]')
    .summary(description)
    .addOption(durationFlag('--duration', '10s', `Time to record, at most ${LONGEST}`))
    .addOption(boolFlag('--force', false, "Start even if the member's heap is so large that an election may follow"));

const profile: Run<Flags> = async (context, words, { duration, force }) => {
  const { terminal } = context;
  const [member, path = `${member}.cpuprofile`] = words;
  if (!member || !path || words.length > 2) {
    throw usageWithExample(
      'profile command needs 1 or 2 arguments',
      "a member's name, and optionally a file",
      'profile n1',
    );
  }
  if (duration <= 0 || duration > limits.profile_ms_max) {
    throw badArguments(`--duration is ${formatDuration(duration)}; it must be above 0 and at most ${LONGEST}`);
  }
  if (!(context.format() in output)) throw unsupportedFormat(context.format());

  const { openDestination, writeFailure } = await import('../snapshot/destination.js');
  const client = await context.client();
  const signal = terminal.interruption();
  const file = await openDestination(path);
  try {
    const onStarted = () => terminal.complain(`Profiling ${member} for ${formatDuration(duration)}\n`);
    const data = await client.profile({ member, duration_ms: Math.ceil(duration), force, signal, onStarted });
    await file
      .write(data, 0)
      .then(() => file.publish())
      .catch((error: unknown) => Promise.reject(writeFailure(path, error)));
  } catch (error) {
    throw signal.aborted ? new CommandFailure(exitCodes.interrupted, `interrupted; ${path} was not written`) : error;
  } finally {
    await file.close();
  }
  await context.print(output, { member, path });
};

const output: Output<{ readonly member: string; readonly path: string }> = {
  simple: ({ path }) => [`Profile saved at ${path}`],
  json: ({ member, path }) => ({ member, path }),
};
