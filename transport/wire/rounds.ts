/**
 * The header `Quorate-Rounds`, which names the *round* of each request of a batch. A write must not pass a rejected
 * write of its round. The header lists runs of requests as `COUNT:ROUND`, or as `COUNT:` if they are in no round.
 */

/** The message has room for this much, however large its body is. */
const BYTES_MIN = 64;
/** Members read 8 KiB of headers. */
const BYTES_MAX = 4 * 1024;

type Requests = readonly { readonly round: number | undefined }[];

/** Empty if no request is in a round. Requests that do not fit into `free_bytes` are in none. */
export function writeRounds(requests: Requests, free_bytes: number): string {
  if (requests.every(({ round }) => round === undefined)) return '';
  const bytes_max = Math.min(BYTES_MIN + Math.max(0, free_bytes), BYTES_MAX);
  let header = '';
  let count = 0;
  for (const [at, { round }] of requests.entries()) {
    count++;
    if (at + 1 < requests.length && requests[at + 1]?.round === round) continue;
    const run = `${count}:${round ?? ''},`;
    if (header.length + run.length > bytes_max) break;
    header += run;
    count = 0;
  }
  return header.slice(0, -1);
}

/** The rounds of the first `count` requests, by position. A malformed run is skipped. */
export function readRounds(header: string, count: number): readonly (number | undefined)[] {
  const rounds: (number | undefined)[] = [];
  for (const [, length, round] of header.matchAll(/(?:^|,)(\d+):(\d*)/g)) {
    const end = Math.min(rounds.length + Number(length), count);
    while (rounds.length < end) rounds.push(round === '' ? undefined : Number(round));
  }
  return rounds;
}
