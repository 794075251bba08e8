/** What a careless client might send: mostly valid frames in any order, and some that are damaged. */
import { gzipSync } from 'node:zlib';
import { encodeFrame, Flag, resetFrame, Setting, Type, windowFrame } from '../../../transport/http2/frames.js';
import { blockOf, data, headers, indexed, last, message, NEWEST_ENTRY, PING, settings, times } from './wire.js';

type Random = (below: number) => number;

const GZIPPED = message(gzipSync(Buffer.alloc(3_000)), 1);
const LARGE = message(Buffer.alloc(90_000));

/** Each request has its stream's id in `x-id`. One in `damageEvery` results is damaged; with 0 none is. */
export function randomFrames(random: Random, paths: readonly string[], damageEvery: number): () => Buffer {
  let newest = -1;
  const pick = <T>(choices: readonly T[]): T => choices[random(choices.length)] as T;
  const recent = (): number => Math.max(1, newest - 2 * random(4));
  const noise = (length: number): Buffer => Buffer.from(times(length, () => random(256)));
  const block = (): Uint8Array =>
    blockOf(pick(paths), { 'x-id': String(newest), 'grpc-encoding': 'gzip', 'grpc-timeout': pick(['5m', '3S', '1H']) });
  const piece = (): Buffer =>
    pick([message(noise(random(20))), message(''), GZIPPED, LARGE.subarray(0, random(20_000))]);
  const begin = (): Buffer[] => [headers((newest += 2), block(), indexed('x', 'y'.repeat(random(900))), NEWEST_ENTRY)];
  const makers: (() => Buffer[])[] = [
    begin,
    () => [...begin(), last(newest, piece())],
    () => [
      encodeFrame(Type.HEADERS, 0, (newest += 2), block()),
      encodeFrame(Type.CONTINUATION, Flag.END_HEADERS, newest),
    ],
    () => [data(recent(), piece())],
    () => [data(recent(), Buffer.concat(times(random(4), piece)), random(2))],
    () => [last(recent())],
    () => [encodeFrame(Type.HEADERS, Flag.END_HEADERS | random(2), recent(), indexed('trailer', ''))],
    () => [resetFrame(recent(), random(14))],
    () => [windowFrame(pick([0, recent()]), 1 + random(5_000))],
    () => [settings(pick([Setting.INITIAL_WINDOW_SIZE, Setting.HEADER_TABLE_SIZE]), pick([0, 7, 70_000]))],
    () => [PING, encodeFrame(10 + random(200), random(256), random(9), noise(random(9)))],
  ];
  return () => {
    const bytes = Buffer.concat(newest < 0 ? begin() : pick(makers)());
    if (damageEvery === 0 || random(damageEvery) > 0) return bytes;
    if (random(2) === 0) return encodeFrame(random(10), random(64), pick([0, recent(), newest + 2]), noise(random(13)));
    bytes[random(Math.min(bytes.length, 120))] = random(256);
    return bytes;
  };
}
