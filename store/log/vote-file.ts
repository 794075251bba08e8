/**
 * The file `vote` has a second copy of the term and the vote, as one frame (log-frames.ts). It is read if the end of
 * the log may be lost. Other members can replace lost entries, but cannot tell this member what it has promised.
 */
import type { HardState } from '../../common/raft-types.js';
import type { Disk, DiskFile } from '../engine/ports.js';
import { frameAt, payloadOf, sealFrame } from './log-frames.js';
import { decodeRecords, encodeRecords } from './log-records.js';

export const VOTE_PATH = 'vote';

/** Creates the file if it is missing. It stays open, so that a vote needs neither disk space nor a descriptor. */
export async function openVoteFile(disk: Disk, hardState: HardState): Promise<DiskFile> {
  const file = await disk.open(VOTE_PATH);
  try {
    await writeVote(file, hardState);
    await disk.syncDirectory('.');
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** The frame is smaller than a sector, so a crash leaves the old one or the new one. */
export function writeVote(file: DiskFile, hardState: HardState): Promise<void> {
  const bytes = encodeRecords([{ type: 'hardState', hardState }]);
  sealFrame(bytes, { segment: 0, sequence: 0, chain: 0 });
  return file.writeSynced(bytes, 0);
}

/** The log's hard state, with the file's term and vote if those are later. A broken file adds nothing. */
export function withLaterVote(logged: HardState, file: Uint8Array): HardState {
  const bytes = Buffer.from(file);
  const frame = frameAt(bytes, 0);
  const payload = frame && payloadOf(bytes, 0, frame);
  const [record] = payload ? decodeRecords(payload) : [];
  if (record?.type !== 'hardState') return logged;
  const { currentTerm, votedFor } = record.hardState;
  const isLater = currentTerm > logged.currentTerm || (currentTerm === logged.currentTerm && votedFor !== null);
  return isLater ? { ...logged, currentTerm, votedFor } : logged;
}
