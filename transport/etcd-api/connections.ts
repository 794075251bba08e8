/** Tracks the newest state that each client connection has seen, so that its serializable reads are never older. */
import type { Header } from '../../machines/common/api/store-types.js';

export interface Connection {
  /** The highest index of the log that an answer had. */
  seen_index: number;
}

export function noteSeen(connection: Connection, { raft_index }: Header): void {
  connection.seen_index = Math.max(connection.seen_index, raft_index);
}

export const newConnection = (): Connection => ({ seen_index: 0 });
