/** The work of 04-election.ts. It is given its client, so that a test can give it one too. */
import timers from 'node:timers/promises';
import { type Client, createElection, openSession, type Session } from '../client/index.js';
import { whenAborted } from './connecting.js';

export interface Campaigner {
  readonly leads: boolean;
  /** Resolves when it has stopped. */
  readonly done: Promise<void>;
}

/** Campaigns until `stopped` aborts. When its lease has run out it takes a new one and queues again. */
export function startCampaigner(
  client: Client,
  name: string,
  stopped: AbortSignal,
  print?: (line: string) => void,
): Campaigner {
  let elected: Session | undefined;

  /** From the grant of a lease to its loss, or to the end of the program. */
  async function campaignOnce(): Promise<void> {
    await using session = await openSession(client, { ttlMs: 3_000 });
    const election = createElection(session, 'examples/election');
    print?.(`${name} campaigns`);
    await election.campaign(name, { signal: stopped });
    elected = session;
    print?.(`${name} leads`);
    await whenAborted(AbortSignal.any([session.signal, stopped]));
    elected = undefined;
    if (stopped.aborted) await election.resign();
    else print?.(`${name} lost its lease, and leads no longer`);
  }

  async function campaign(): Promise<void> {
    while (!stopped.aborted) {
      try {
        await campaignOnce();
      } catch (error) {
        if (stopped.aborted) break;
        print?.(`${name}: ${(error as Error).message}`);
        await timers.setTimeout(200);
      }
    }
  }

  return {
    get leads() {
      return elected?.alive === true;
    },
    done: campaign(),
  };
}
