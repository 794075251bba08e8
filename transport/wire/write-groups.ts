/**
 * The header `Quorate-Rounds`, which says which writes of a batch must keep their order under a rate limit. Such writes
 * form a *group*, which the client numbers. If a member rejects a write, it rejects the later writes of its group too,
 * because they would pass that write while the client waits to repeat it.
 *
 * The header lists runs of requests as `COUNT:GROUP`. So `2:7,1:,3:9` means two writes of group 7, then one request
 * that is in no group, and then three writes of group 9.
 */

/** A NATS message has space for a header of this size, however large its body is. */
const BYTES_MIN = 64;
/** Half of what members read of all headers together. */
const BYTES_MAX = 4 * 1024;

type Requests = readonly { readonly group: number | undefined }[];

/** Empty if no request is in a group. Requests that do not fit into `free_bytes` are in none. */
export function encodeGroups(requests: Requests, free_bytes: number): string {
  if (requests.every(({ group }) => group === undefined)) return '';
  const bytes_max = Math.min(BYTES_MIN + Math.max(0, free_bytes), BYTES_MAX);
  let header = '';
  let count = 0;
  for (const [at, { group }] of requests.entries()) {
    count++;
    if (at + 1 < requests.length && requests[at + 1]?.group === group) continue;
    const run = `${count}:${group ?? ''},`;
    if (header.length + run.length > bytes_max) break;
    header += run;
    count = 0;
  }
  return header.slice(0, -1);
}

/** The groups of the first `count` requests, by position. A malformed run is skipped. */
export function decodeGroups(header: string, count: number): readonly (number | undefined)[] {
  const groups: (number | undefined)[] = [];
  for (const [, length, group] of header.matchAll(/(?:^|,)(\d+):(\d*)/g)) {
    const end = Math.min(groups.length + Number(length), count);
    while (groups.length < end) groups.push(group === '' ? undefined : Number(group));
  }
  return groups;
}
