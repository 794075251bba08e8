/** Command failures: the text for stderr and etcdctl's exit code. */

export const exitCodes = {
  success: 0,
  error: 1,
  badConnection: 2,
  invalidInput: 3,
  badFeature: 4,
  interrupted: 5,
  io: 6,
  badArguments: 128,
} as const;

/** Ends the command: `Error: <message>` on stderr, and this exit code. */
export class CommandFailure extends Error {
  override readonly name: string = 'CommandFailure';
  constructor(
    /** One of `exitCodes`, or that of a program that was run. */
    readonly exitCode: number,
    message: string,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}

/** A command that is missing an argument or has one too many. */
export const badArguments = (message: string): CommandFailure => new CommandFailure(exitCodes.badArguments, message);

/** Like `badArguments`, with what the command takes and a correct example. */
export const usageWithExample = (message: string, takes: string, example: string): CommandFailure =>
  badArguments(`${message}; it takes ${takes}, for example: quoratectl ${example}`);

/** The warning that says why a lease or lock was lost. It is a separate line, because scripts match etcdctl's error. */
export function lossWarning({ message, cause }: Error): string {
  const reason = cause instanceof Error ? cause.message.replace('quorate: ', '') : '';
  return message.includes(reason) ? `Warning: ${message}\n` : `Warning: ${message}: ${reason}\n`;
}

/** Ends the command with an exit code; the error has been printed already. */
export class SilentFailure extends CommandFailure {
  override readonly name = 'SilentFailure';
  constructor(exitCode: number) {
    super(exitCode, '');
  }
}

/** [safety] A shell variable that is not set must not widen a prefix to all keys. */
export const emptyPrefix = (verb: string): CommandFailure =>
  badArguments(`the prefix is empty, so it matches every key; to ${verb} all keys, use --from-key instead of --prefix`);
