/** Writes the keys of one revision as JSON. The closing brackets come last, so an incomplete file is not valid JSON. */
import { isCompacted } from '../../../../client/history/undo-plan.js';
import { rangeOfPrefix } from '../../../../client/listing/children.js';
import { pagesFrom } from '../../../../common/api/pages.js';
import { paced } from '../../../../client/connection/send/repeat.js';
import type { CallOptions, Client, GetResponse, KeyValue, Kv } from '../../../../client/types.js';
import { bytesAsJson, fromText } from '../../../../common/base/bytes.js';
import { counted, grouped } from '../../../../common/text/amounts.js';
import type { CommandContext } from '../../command-context.js';
import { CommandFailure, exitCodes } from '../../command-error.js';
import { escapeInJson } from '../../go-format/json.js';
import { progressLines } from '../../output/progress.js';
import { EXPORT_FORMAT } from './entries.js';

export async function exportKeys(context: CommandContext, prefix: string, includeLeased: boolean): Promise<void> {
  const { terminal } = context;
  const client = await context.client();
  const report = progressLines(terminal.complain);
  terminal.exitWhenOutputCloses(exitCodes.io);
  let first: GetResponse | undefined;
  let exported = 0;
  let leased = 0;
  const call = paced(report);
  for await (const page of pagesOfOneRevision(client.kv, fromText(prefix), call)) {
    if (first === undefined) terminal.out(opening(prefix, page.header.revision));
    first ??= page;
    const ttls = await ttlsOf(client, includeLeased ? page.kvs : [], call);
    for (const kv of page.kvs) {
      if (kv.lease !== 0n && !includeLeased) {
        leased += 1;
        continue;
      }
      terminal.out(`${exported === 0 ? '' : ','}\n    ${entryText(kv, ttls.get(kv.lease))}`);
      exported += 1;
    }
    await terminal.drain();
    report(`read ${grouped(exported + leased)} of ${counted(first.count, 'key')}`);
  }
  terminal.out('\n  ]\n}\n');
  await terminal.drain();
  terminal.complain(`Exported ${counted(exported, 'key')} at revision ${first?.header.revision}.\n`);
  if (exported + leased === 0 && prefix !== '') {
    terminal.complain(`No key starts with ${jsonOf(fromText(prefix))}.\n`);
  }
  if (leased > 0) terminal.complain(`Left out ${counted(leased, 'key')} with a lease; --include-leased adds them.\n`);
}

/**
 * [safety] If the first page's revision is compacted meanwhile, the rest is read at the latest revision. That is the
 * same state if no key of the rest is newer, and the total shows that none is missing. Otherwise the export fails.
 */
async function* pagesOfOneRevision(kv: Kv, prefix: Uint8Array, call: CallOptions): AsyncGenerator<GetResponse> {
  const { start, end } = rangeOfPrefix(prefix);
  let revision = 0;
  let missing = 0;
  const read = (key: Uint8Array, limit: number): Promise<GetResponse> =>
    kv.get(key, { rangeEnd: end, limit, revision, ...call }).catch((error: unknown) => {
      if (!isCompacted(error)) throw error;
      return kv.get(key, { rangeEnd: end, limit, ...call });
    });
  for await (const page of pagesFrom(start, read)) {
    if (revision === 0) {
      revision = page.header.revision;
      missing = page.count;
    }
    if (page.count !== missing || page.kvs.some(({ modRevision }) => modRevision > revision)) {
      const cause = `revision ${revision} was compacted during the export, and keys have changed since`;
      const advice = 'run it again, or keep more history with --auto-compaction-retention on the members';
      throw new CommandFailure(exitCodes.error, `${cause}; the output is incomplete: ${advice}`);
    }
    missing -= page.kvs.length;
    yield page;
  }
}

/** The number of leases that are looked up at once. */
const LOOKUPS_MAX = 64;

/** The time that each lease of these keys has left. For a lease that has ended since the revision, it is 1 ms. */
async function ttlsOf(client: Pick<Client, 'lease'>, kvs: readonly KeyValue[], call: CallOptions) {
  const ids = [...new Set(kvs.map(({ lease }) => lease))].filter((id) => id !== 0n);
  const ttls = new Map<bigint, number>();
  const lookUp = async (id: bigint): Promise<void> => {
    const { ttlMs } = await client.lease.timeToLive(id, call);
    ttls.set(id, Math.max(ttlMs, 1));
  };
  for (let at = 0; at < ids.length; at += LOOKUPS_MAX) await Promise.all(ids.slice(at, at + LOOKUPS_MAX).map(lookUp));
  return ttls;
}

const opening = (prefix: string, revision: number): string =>
  [
    '{',
    `  "format": "${EXPORT_FORMAT}",`,
    `  "prefix": ${jsonOf(fromText(prefix))},`,
    `  "revision": ${revision},`,
    '  "keys": [',
  ].join('\n');

function entryText({ key, value }: KeyValue, ttl_ms: number | undefined): string {
  const expiry = ttl_ms === undefined ? '' : `, "leased": true, "ttl_ms": ${ttl_ms}`;
  return `{"key": ${jsonOf(key)}, "value": ${jsonOf(value)}${expiry}}`;
}

/** Escapes what a terminal would obey, or an editor might drop. */
const jsonOf = (bytes: Uint8Array): string =>
  JSON.stringify(bytesAsJson(bytes)).replace(/[\p{Cc}\p{Bidi_Control}\u2028\u2029\ufeff]/gu, escapeInJson);
