/** Reads the inspector's feed, and opens it again when it breaks. An EventSource could not send the token's header. */
import type { FeedMessage } from '../feed.js';
import { readMessage } from './model/feed.js';
import { createLineCutter } from './model/lines.js';
import { fetchWithToken } from './route.js';

const RECONNECT_MS = 2_000;
const DATA = 'data: ';

export interface FeedReader {
  receive(message: FeedMessage, bytes: number): void;
  connected(isConnected: boolean): void;
}

/** Follows the feed until the returned function is called. */
export function followFeed(reader: FeedReader): () => void {
  const stopping = new AbortController();
  const follow = async (): Promise<void> => {
    if (stopping.signal.aborted) return;
    await read(reader, stopping.signal).catch(() => undefined);
    if (stopping.signal.aborted) return;
    reader.connected(false);
    setTimeout(() => void follow(), RECONNECT_MS);
  };
  void follow();
  return () => stopping.abort();
}

async function read(reader: FeedReader, signal: AbortSignal): Promise<void> {
  const response = await fetchWithToken('feed', { cache: 'no-store', signal });
  if (response.status === 403) {
    const { error } = (await response.json()) as { readonly error: string };
    return reader.receive({ kind: 'trouble', text: error, isForbidden: true }, 0);
  }
  if (!response.ok || response.body === null) return;
  reader.connected(true);
  const parts = response.body.getReader();
  const cutter = createLineCutter();
  for (let part = await parts.read(); !part.done; part = await parts.read()) {
    const lines = cutter.add(part.value).filter((line) => line.startsWith(DATA));
    for (const line of lines) reader.receive(readMessage(line.slice(DATA.length)), line.length);
  }
}
