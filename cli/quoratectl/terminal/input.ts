/** Standard input: all of it as bytes, or line by line as text. */
import { encodingOf, textOfFile } from '../../../common/base/file-text.js';
import { CommandFailure, exitCodes } from '../command-error.js';

export interface Input {
  /** All that is left, as it is. */
  readAll(): Promise<Uint8Array>;
  /** The same in pieces, and of any length. */
  readChunks(): AsyncIterable<Uint8Array>;
  /** The next line with its line end, as latin-1 so that every byte survives. Undefined if no whole line is left. */
  readLine(): Promise<string | undefined>;
}

/** The next line as UTF-8 without its line end, which the last line may lack. */
export async function readText(input: Input): Promise<string> {
  const line = await input.readLine();
  const bytes = line === undefined ? Buffer.from(await input.readAll()) : Buffer.from(line, 'latin1');
  if (bytes.includes(0)) {
    const text = 'the input has a NUL byte, as UTF-16 without a byte order mark has; save it as UTF-8';
    throw new CommandFailure(exitCodes.invalidInput, text);
  }
  return bytes.toString().replace(/\r?\n$|\r$/, '');
}

/** More than any request may be. */
const INPUT_BYTES_MAX = 64 * 1024 * 1024;
const LF = 0x0a;

export function createInput(next: () => Promise<Buffer | undefined>): Input {
  /** Input that is read but not consumed; joined on demand. */
  let read: Buffer[] = [];
  let read_bytes = 0;
  let isBegun = false;
  const pending = (): Buffer => {
    const [only] = read;
    const joined = only !== undefined && read.length === 1 ? only : Buffer.concat(read);
    read = [joined];
    return joined;
  };
  const keep = (rest: Buffer): void => {
    read = [rest];
    read_bytes = rest.length;
  };
  const readMore = async (): Promise<boolean> => {
    const chunk = await next();
    if (chunk === undefined) return false;
    read.push(chunk);
    read_bytes += chunk.length;
    if (read_bytes > INPUT_BYTES_MAX) {
      const most = INPUT_BYTES_MAX / (1024 * 1024);
      throw new CommandFailure(
        exitCodes.badArguments,
        `standard input exceeds ${most} MiB, the largest possible request`,
      );
    }
    return true;
  };
  const readToEnd = async (): Promise<void> => {
    let hasMore = true;
    while (hasMore) hasMore = await readMore();
  };
  /** Lines are UTF-8 without a byte order mark. UTF-16 input is never interactive, so it can be read to its end. */
  const begin = async (): Promise<void> => {
    isBegun = true;
    if (read_bytes === 0) await readMore();
    if (encodingOf(pending()) !== 'utf-8') {
      await readToEnd();
      keep(Buffer.from(textOfFile(pending())));
    } else if (pending().subarray(0, 3).toString() === '\uFEFF') keep(pending().subarray(3));
  };
  return {
    async readAll() {
      await readToEnd();
      const all = pending();
      keep(Buffer.alloc(0));
      return all;
    },
    async *readChunks() {
      do {
        const chunk = pending();
        keep(Buffer.alloc(0));
        yield chunk;
      } while (await readMore());
    },
    async readLine() {
      if (!isBegun) await begin();
      let end = pending().indexOf(LF);
      while (end < 0) {
        const hasMore = await readMore();
        if (!hasMore) break;
        const at = read.at(-1)?.indexOf(LF) ?? -1;
        if (at >= 0) end = pending().indexOf(LF);
      }
      if (end < 0) return undefined;
      const all = pending();
      keep(all.subarray(end + 1));
      return all.subarray(0, end + 1).toString('latin1');
    },
  };
}
