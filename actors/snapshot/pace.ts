/** Slows the snapshot for a new member while clients write, so that they keep most of their throughput. */
import { limits } from '../../common/limits.js';
import { findMember, hasVoter } from '../../common/api/members.js';
import { createThrottle } from '../../common/network/throttle.js';
import type { MemberId } from '../../common/raft-types.js';
import type { SnapshotSource } from '../../store/ports.js';
import type { NodePorts } from '../shared/ports.js';

/** A higher rate shortens a join, and takes more from the clients meanwhile. */
const PACED_BYTES_PER_SECOND = 20 * 1024 * 1024;
/** The log is kept for the receiver only up to a limit, so a long log ends the pacing. */
const PACED_LOG_BYTES_MAX = 3 * limits.log_bytes_before_trim;

/** A voter or a replacement gets its snapshot at full speed: until it has it, the cluster survives fewer failures. */
export function paced(
  source: SnapshotSource,
  to: MemberId,
  { clock, log }: Pick<NodePorts, 'clock' | 'log'>,
): SnapshotSource {
  const { configuration } = source.mark;
  if (hasVoter(configuration, to) || findMember(configuration, to)?.replaces !== undefined) return source;
  let lastIndex = log.last;
  const throttle = createThrottle(clock, 0);
  let readAhead: Promise<Uint8Array | null> | undefined;
  return {
    ...source,
    next: async () => {
      const chunk = await (readAhead ?? source.next());
      // The next chunk is read during the pause, because on a busy leader a read alone would lower the rate.
      readAhead = source.next();
      // The next call gets the error, if there is a next call.
      readAhead.catch(() => undefined);
      const isWriting = log.last !== lastIndex;
      lastIndex = log.last;
      const isPaced = isWriting && log.bytes < PACED_LOG_BYTES_MAX;
      await throttle(chunk?.length ?? 0, isPaced ? PACED_BYTES_PER_SECOND : Infinity);
      return chunk;
    },
  };
}
