/** The lines of a file, from its bytes as they are read. */
import { encodingOf } from '../../../common/base/file-text.js';

export interface LineCutter {
  /** Returns the lines that these bytes complete. Without bytes, returns the last line. */
  add(bytes?: Uint8Array): readonly string[];
}

export function createLineCutter(): LineCutter {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  let rest = '';
  return {
    add(bytes) {
      decoder ??= new TextDecoder(encodingOf(bytes ?? new Uint8Array()));
      const lines = (rest + decoder.decode(bytes, { stream: bytes !== undefined })).split(/\r\n?|\n/);
      rest = bytes === undefined ? '' : (lines.pop() ?? '');
      return lines;
    },
  };
}
