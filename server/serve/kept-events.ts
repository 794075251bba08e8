/** `.events.json.gz` in a data directory: the events that a run saves for the next run. The file is optional. */
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import type { Value } from '../../common/decoding/msgpack-decode.js';
import { field } from '../../common/fields/field.js';
import { message } from '../../common/fields/message.js';
import { loggedEvent } from '../../common/fields/report.js';
import { PATH } from '../../store/identity-format.js';
import { readJson } from '../own-nats/files.js';
import { withTopic } from './earlier-events.js';

const FORMAT = 1;
/** Far more than a member remembers. */
const UNPACKED_BYTES_MAX = 1_048_576;

const keptEvents = message('kept events', {
  format: field.integer,
  /** The IDs of the cluster and the member. A restored directory has other IDs, and its terms start over. */
  owner: field.text,
  /** The same as in `last-run.json`, unless another run has followed. */
  ended_ms: field.number,
  /** No event is missing from this time on. */
  since_ms: field.number,
  events: field.list(loggedEvent),
});

type KeptEvents = Omit<ReturnType<typeof keptEvents.readResponse>, 'format' | 'owner'>;

/** `restore` of every version ignores a hidden file when it checks that a directory is empty. */
const fileIn = (directory: string): string => join(directory, '.events.json.gz');

/** Undefined if the directory belongs to no cluster. */
function ownerOf(directory: string): string | undefined {
  const { cluster_id, member_id } = Object(readJson(join(directory, PATH))) as Record<string, string | undefined>;
  return cluster_id ? `${cluster_id} ${member_id}` : undefined;
}

/** Undefined if the file is missing, fails gzip's checksum, or is not from this member's run that ended then. */
export function readKeptEvents(directory: string, ended_ms: number): KeptEvents | undefined {
  try {
    const text = gunzipSync(readFileSync(fileIn(directory)), { maxOutputLength: UNPACKED_BYTES_MAX }).toString();
    const kept = keptEvents.readResponse(JSON.parse(text) as Value, 0);
    const isOfLastRun = kept.format === FORMAT && kept.owner === ownerOf(directory) && kept.ended_ms === ended_ms;
    return isOfLastRun ? { ...kept, events: kept.events.map(withTopic) } : undefined;
  } catch {
    return undefined;
  }
}

/** Does not sync, so that a slow disk does not delay the exit. */
export function keepEvents(directory: string, kept: KeptEvents): void {
  const owner = ownerOf(directory);
  if (owner === undefined) return;
  try {
    // In another user's directory, a file of root would make that user's backups fail.
    if (process.geteuid?.() === 0 && statSync(join(directory, PATH)).uid !== 0) return;
    // The old file may belong to another user, or have another mode.
    rmSync(fileIn(directory), { force: true });
    writeFileSync(fileIn(directory), gzipSync(JSON.stringify({ format: FORMAT, owner, ...kept })), { mode: 0o600 });
  } catch {
    // The next run reports that its events begin with its start.
  }
}
