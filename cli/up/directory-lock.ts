/**
 * Allows one `quorate up` per directory, by the kind of lock that nodes take. `up.pid` names the owner and shows that
 * an owner was killed.
 */
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isInUse, SocketLock } from '../../store/engine/directory-lock.js';
import { writeTransient } from '../../server/own-nats/files.js';
import { pause } from '../../server/system/clock.js';
import { ConfigError } from '../../server/config/config.js';
import { errorText } from '../../server/errors/error-text.js';

/** Longer than a clean shutdown takes. If an old node is still there then, the node reports it. */
const LEFT_NODES_WAIT_MS = 20_000;
const LOOK_EVERY_MS = 50;

/** Returns a function that releases the directory. */
export async function claimDirectory(directory: string): Promise<() => Promise<void>> {
  const lock = new SocketLock(lockIn(directory));
  try {
    await lock.acquire();
    writeTransient(fileIn(directory), `${process.pid}\n`);
  } catch (error) {
    await lock.release();
    await refuseOtherOwner(directory);
    throw new ConfigError(`--data-dir: ${directory} is not writable: ${errorText(error)}`, { cause: error });
  }
  return async () => {
    await rm(fileIn(directory), { force: true });
    await lock.release();
  };
}

async function refuseOtherOwner(directory: string): Promise<void> {
  if (!(await isInUse(lockIn(directory)))) return;
  throw new ConfigError(
    `--data-dir: ${directory} is in use by another quorate up (process ${(await ownerOf(directory)) ?? 'unknown'}): ` +
      'stop it, or use another directory',
  );
}

/**
 * Nodes whose `quorate up` was killed hand over and drain before they exit. They need their NATS server for that, and
 * hold their directories and ports until then. `waits` is called if there are such nodes.
 */
export async function awaitLeftNodes(directory: string, names: readonly string[], waits: () => void): Promise<void> {
  const wasKilled = (await ownerOf(directory)) !== undefined && !(await isInUse(lockIn(directory)));
  if (!wasKilled) return;
  const isLeft = async (): Promise<boolean> =>
    (await Promise.all(names.map((name) => isInUse(join(directory, name))))).includes(true);
  for (let waited_ms = 0; waited_ms < LEFT_NODES_WAIT_MS && (await isLeft()); waited_ms += LOOK_EVERY_MS) {
    if (waited_ms === 0) waits();
    await pause(LOOK_EVERY_MS);
  }
}

/** Undefined: the directory is not locked. */
async function ownerOf(directory: string): Promise<number | undefined> {
  const text = await readFile(fileIn(directory), 'utf8').catch(() => undefined);
  return text === undefined ? undefined : Number(text);
}

const fileIn = (directory: string): string => join(directory, 'up.pid');
const lockIn = (directory: string): string => join(directory, 'up');
