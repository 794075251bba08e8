/** Makes a member take a CPU profile, and fetches it. */
import { randomUUID } from 'node:crypto';
import type { Connection } from '../../../client/connection/connection.js';
import { pause } from '../../../client/connection/wait.js';
import { call } from '../../../client/operation-call.js';
import { isError } from '../../../common/api/errors.js';

const POLL_MS = 250;

export interface ProfileOptions {
  readonly member: string;
  readonly duration_ms: number;
  readonly force: boolean;
  readonly signal: AbortSignal;
  readonly onStarted: () => void;
}

export async function takeProfile(connection: Connection, options: ProfileOptions): Promise<Uint8Array> {
  const { member, force, signal } = options;
  const { clock } = connection.state;
  const id = randomUUID();
  const request = (duration_ms: number) =>
    call(connection, 'maintenance.profile', { id, duration_ms, force }, { member, signal });

  await request(options.duration_ms);
  options.onStarted();

  const end_ms = clock.now_ms() + options.duration_ms;
  for (;;) {
    await pause(clock, POLL_MS, signal);
    const isRecording = clock.now_ms() < end_ms;
    try {
      const { profile } = await request(0);
      if (profile.length > 0) return profile;
    } catch (error) {
      // A long stall may be the very thing that the profile should explain.
      if (!isRecording || !isError(error, 'Timeout')) throw error;
    }
  }
}
