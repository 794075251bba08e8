/** Writes the messages of a stream as lines of JSON. */
import type { HttpResponse } from './http-types.js';
import { toJson } from './json-codec.js';

/** `type` is the name of the stream's messages. Both functions report whether the client takes more. */
export function lineWriter(response: HttpResponse, type: string) {
  let isWithinLine = false;
  const writeText = (text: string): boolean => {
    if (!response.headersSent) response.writeHead(200, { 'content-type': 'application/json' });
    return response.write(text);
  };
  return {
    /** An error that ends the stream gets its own line, also in the middle of a long one. */
    write: (line: unknown): boolean => writeText(`${isWithinLine ? '\n' : ''}${JSON.stringify(line)}\n`),
    /** See `Streaming.sendInSteps`. */
    writeInSteps: function* (head: Uint8Array, items: readonly Uint8Array[]): Generator<boolean> {
      for (const [position, part] of items.entries()) {
        const [[name, list]] = Object.entries(toJson(type, part)) as [[string, unknown]];
        const before = position > 0 ? ',' : `{"result":${JSON.stringify(toJson(type, head)).slice(0, -1)},"${name}":[`;
        const text = `${before}${JSON.stringify(list).slice(1, -1)}`;
        isWithinLine = position < items.length - 1;
        yield writeText(isWithinLine ? text : `${text}]}}\n`);
      }
    },
  };
}
