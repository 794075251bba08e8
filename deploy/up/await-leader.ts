/** Waits until a cluster has a leader. */
import { fromText, toText } from '../../machines/common/base/bytes.js';
import type { ConnectionOptions } from '../../transport/nats/credentials.js';
import { connectLink } from '../../transport/nats/link.js';
import { LinkError } from '../../transport/ports/link.js';
import { pause, realClock } from '../clock.js';

const attempt_ms = 1_000;
const between_ms = 20;

/**
 * Resolves once a linearizable read is answered, however long that takes. Credentials that may not read, such as a
 * node's, end the wait.
 */
export async function awaitLeader(clusterName: string, access: ConnectionOptions): Promise<void> {
  const link = await connectLink(access, realClock).catch(absentWhereDenied);
  if (link === undefined) return;
  const question = fromText(JSON.stringify({ key: 'quorate', count_only: true }));
  try {
    for (;;) {
      const answer = await link
        .request(`${clusterName}.kv.range`, question, new Map(), attempt_ms)
        .catch((error: unknown) => ignoreAbsence(error));
      if (answer === 'denied') return;
      if (answer !== undefined && toText(answer.body)?.includes('"error"') === false) return;
      await pause(between_ms);
    }
  } finally {
    await link.close();
  }
}

/** A missing responder or connection is waited out; other errors are not. */
function ignoreAbsence(error: unknown): 'denied' | undefined {
  if (isDenied(error)) return 'denied';
  if (error instanceof LinkError && error.reason !== 'closed') return undefined;
  throw error;
}

const isDenied = (error: unknown): boolean => error instanceof LinkError && error.reason === 'denied';

function absentWhereDenied(error: unknown): undefined {
  if (!isDenied(error)) throw error;
}
