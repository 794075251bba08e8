/** `--peer-key-file`: acts as root when its password is lost, or no quorum can check it. Loaded on demand. */
import { isError } from '../../../common/api/errors.js';
import type { ClusterId } from '../../../common/raft-types.js';
import { rootToken } from '../../../server/auth/as-root.js';
import { signerOf } from '../../../server/auth/secrets.js';
import { peerKeyIn } from '../../../server/options/peer-key.js';
import type { CommandContext } from '../command-context.js';
import { badArguments, CommandFailure, exitCodes } from '../command-error.js';
import type { Connection } from './connect.js';
import { NO_LOGIN } from './login.js';

/** Reads the file at once, so that a wrong path is reported before a password is asked for. */
export function byPeerKey(context: CommandContext, file: string) {
  const key = readKey(file, context.globals.clusterName);
  return async <T>(call: (client: Connection) => Promise<T>): Promise<T> => {
    // A context may still have the lost password.
    const client = await context.connect({ ...context.globals, ...NO_LOGIN });
    // A member that is named answers also without a leader.
    const [member] = await client.runningMembers();
    const { header } = await client.maintenance.status(member);
    const token = rootToken(signerOf(key)(header.clusterId as ClusterId));
    const root = await context.connect({ ...context.globals, ...NO_LOGIN, authJwtToken: token });
    return call(root).catch((error: unknown) => {
      if (!isError(error, 'InvalidAuthToken')) throw error;
      const causes = `${file} is not the members' --peer-key-file, or this machine's clock is minutes behind theirs`;
      throw new CommandFailure(exitCodes.error, `${(error as Error).message}; ${causes}`);
    });
  };
}

function readKey(file: string, cluster: string): Uint8Array {
  try {
    return peerKeyIn(file, cluster);
  } catch (error) {
    throw badArguments((error as Error).message);
  }
}
