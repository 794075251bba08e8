/** The checksum of pieces. Bundlers for browsers take crc32.browser.ts instead: see `browser` in package.json. */
export { crc32 } from 'node:zlib';
