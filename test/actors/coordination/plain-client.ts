/** A cluster in memory, with a client that sends plain JSON and has no library. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { fromText, toText } from '../../../common/base/bytes.js';
import { start } from '../requests/limits/limited-cluster.js';

export interface Pair {
  readonly key: string;
  readonly value: string;
  readonly lease: string;
  readonly create_revision: number;
  readonly mod_revision: number;
}

/** The fields of all responses that these tests read. */
export interface Response {
  readonly error?: { code: string; message: string; retry: boolean; detail?: string };
  readonly header: { revision: number; raft_index: number };
  readonly events: readonly { type: string; kv: Pair; omitted?: string }[];
  readonly kvs: readonly Pair[];
  readonly kv: Pair;
  readonly cursor: string;
  readonly reset: boolean;
  readonly complete: boolean;
  readonly held: boolean;
  readonly rev: number;
  readonly valid_ms: number;
  readonly key: string;
  readonly lease: string;
  readonly watchers: number;
  readonly message_bytes: number;
}

export async function plainCluster(t: TestContext, members = 1, rules: Parameters<typeof start>[1] = {}) {
  const started = await start(t, rules, { members });
  const { cluster, run } = started;
  const { link } = cluster.connect('plain');
  /** Does not move the time. */
  const send = async (endpoint: string, body: object, headers: Record<string, string> = {}): Promise<Response> => {
    const all = new Map(Object.entries(headers));
    const message = await link.request(`quorate.${endpoint}`, fromText(JSON.stringify(body)), all, 100_000);
    return { ...(JSON.parse(toText(message.body) ?? '') as Response), message_bytes: message.body.length };
  };
  const attempt = (...request: Parameters<typeof send>): Promise<Response> => run(send(...request));
  const call = async (...request: Parameters<typeof send>): Promise<Response> => {
    const response = await attempt(...request);
    assert.equal(response.error, undefined);
    return response;
  };
  /** The whole protocol: after a failure that may pass, pause and send it again. */
  const repeat = async (...request: Parameters<typeof send>): Promise<Response> => {
    for (;;) {
      const response = await attempt(...request).catch(() => undefined);
      if (response !== undefined && response.error === undefined) return response;
      assert.notEqual(response?.error?.retry, false, response?.error?.message);
      await cluster.advance(100);
    }
  };
  return { ...started, send, attempt, call, repeat };
}
