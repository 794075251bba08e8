/** The exit codes of `quorate serve`, and which error leads to which. */
import { SupersededError } from '../../actors/shared/errors.js';
import { InvariantError, isBug, LostDataError } from '../../common/base/invariant.js';
import { DamagedError, DirectoryError, DiskError, isDiskFault, isDiskFull, RemovedError } from '../../store/errors.js';
import { LinkError } from '../../transport/ports/link.js';
import { NameInUseError } from '../../transport/ports/peers.js';
import { errorText } from './error-text.js';
import { sourceStack } from './source-stack.js';
import { ConfigError } from '../config/config.js';
import { JoinRefusedError } from '../../actors/node/join.js';
import { ReplacedError } from '../../actors/members/name-conflicts.js';

export const exitCodes = { stopped: 0, failed: 1, badConfiguration: 2, disk: 3, damaged: 4, removed: 5 } as const;

/** Searches the error, its causes and its parts for an error that has its own exit code. */
export function exitCodeOf(error: unknown): number {
  const kinds = withCauses(error);
  if (kinds.some((each) => each instanceof RemovedError || each instanceof ReplacedError)) return exitCodes.removed;
  if (kinds.some((each) => mustNotReturn(each))) return exitCodes.damaged;
  if (isOfDisk(error)) return exitCodes.disk;
  if (kinds.some((each) => isConfiguration(each))) return exitCodes.badConfiguration;
  return exitCodes.failed;
}

/** The node's data is damaged, or older than the other members know it to be. A plain restart would make that worse. */
const mustNotReturn = (error: unknown): boolean => isDamage(error) || error instanceof SupersededError;

const isDamage = (error: unknown): boolean => error instanceof DamagedError || error instanceof LostDataError;

/** A flag that names a path on a read-only file system is a wrong flag. Later, EROFS means that the disk has failed. */
const isOfDisk = (error: unknown): boolean =>
  withCauses(error).some(
    (each) =>
      each instanceof DiskError || (isDiskFault(each) && !(each.code === 'EROFS' && error instanceof ConfigError)),
  );

const isConfiguration = (error: unknown): boolean =>
  error instanceof ConfigError ||
  error instanceof DirectoryError ||
  error instanceof NameInUseError ||
  error instanceof JoinRefusedError ||
  isRefused(error);

/** The NATS servers rejected the credentials. */
const isRefused = (error: unknown): boolean => error instanceof LinkError && error.reason === 'refused';

function withCauses(error: unknown): readonly unknown[] {
  if (!(error instanceof Error)) return [error];
  const parts: readonly unknown[] = error instanceof AggregateError ? error.errors : [];
  return [error, ...[error.cause, ...parts].filter((each) => each !== undefined).flatMap(withCauses)];
}

/** A bug, or an error that neither the configuration, the disk nor NATS explains. */
export const isUnexpected = (error: unknown): boolean =>
  isBug(error) || (error instanceof Error && !(error instanceof LinkError) && exitCodeOf(error) === exitCodes.failed);

/** The next step after a node's fatal error. Errors of other kinds name it in their message, if there is one. */
export function adviceAfter(error: unknown): string | undefined {
  const kinds = withCauses(error);
  if (kinds.some((each) => isDamage(each)))
    return 'unless the error gives other steps, replace this member; without a quorum, read docs/disaster-recovery.md';
  if (exitCodeOf(error) === exitCodes.disk)
    return 'free space or repair the disk, then restart the node on the same data directory';
  if (kinds.some((each) => each instanceof InvariantError) || isBug(error))
    return 'restart the node, and report this line: it is probably a bug in Quorate';
  return undefined;
}

/** What a program prints as it exits. Only an unexpected error is printed with its stack. */
export function failureText(error: unknown): string {
  if (withCauses(error).some(isDiskFull)) return `the disk is full: free some space and restart (${errorText(error)})`;
  if (exitCodeOf(error) === exitCodes.disk) return `the disk has failed: repair it and restart (${errorText(error)})`;
  const isExpected = [ConfigError, LinkError, DirectoryError, DamagedError].some((kind) => error instanceof kind);
  return isExpected ? errorText(error) : (sourceStack(error) ?? errorText(error));
}

/** For people, after "n2 ended: ". */
export function describeEnd(code: number | null, signal: NodeJS.Signals | null): string {
  if (code === null) return `killed by ${signal ?? 'a signal'}`;
  const meaning: Record<number, string> = {
    [exitCodes.stopped]: 'stopped',
    [exitCodes.failed]: 'failed; see the end of its log',
    [exitCodes.badConfiguration]: 'bad configuration: check its flags, data directory and NATS credentials',
    [exitCodes.disk]: 'disk full or failing',
    [exitCodes.damaged]: 'damaged or outdated data: do not restart it with this data directory',
    [exitCodes.removed]: 'removed from the cluster: its data directory cannot be reused',
  };
  return `exit code ${code}${code in meaning ? ` (${meaning[code]})` : ''}`;
}
