/** Reads a file that may be missing or forbidden, without hiding a failure of the disk. */
import { isDiskFault } from '../errors.js';

/** The result of `read`, or undefined if it throws. [safety] A failing disk is never mistaken for a missing file. */
export function unlessUnreadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (isDiskFault(error)) throw error;
    return undefined;
  }
}
