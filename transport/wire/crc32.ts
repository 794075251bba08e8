/** The checksum of pieces. Bundlers for browsers take crc32.browser.ts instead: see `browser` in package.json. */
import zlib from 'node:zlib';

export const crc32: (bytes: Uint8Array) => number = zlib.crc32;
