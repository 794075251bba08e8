/** Reads a password at a terminal without showing it. */
import type { ReadStream } from 'node:tty';
import { exitCodes, SilentFailure } from '../command-error.js';
import { ownProcess } from '../../../server/process/process-table.js';

const CTRL_C = '\x03';
const CTRL_D = '\x04';
const CTRL_U = '\x15';
const ERASE = ['\x7f', '\b'];

/** Raw mode turns the terminal's line editing off with its echo, so the usual keys are handled here. */
export function hiddenInput(stdin: ReadStream, next: () => Promise<Buffer | undefined>) {
  const decoder = new TextDecoder();
  /** Characters that were typed or pasted ahead. */
  const ahead: string[] = [];
  return async (showPrompt: () => void): Promise<string> => {
    const typed: string[] = [];
    const restore = (): void => void stdin.setRawMode(false);
    process.once('exit', restore);
    stdin.setRawMode(true);
    try {
      showPrompt();
      for (;;) {
        const character = ahead.shift();
        if (character === undefined) {
          const chunk = await next();
          if (chunk === undefined) return typed.join('');
          ahead.push(...decoder.decode(chunk, { stream: true }).replaceAll('\r\n', '\n'));
        } else if (['\r', '\n', CTRL_D].includes(character)) return typed.join('');
        else if (character === CTRL_C) interrupt();
        else if (character === CTRL_U) typed.length = 0;
        else if (ERASE.includes(character)) typed.pop();
        else typed.push(character);
      }
    } finally {
      process.off('exit', restore);
      restore();
    }
  };
}

/** Sends the signal that raw mode has kept from this process, and from the script around it. */
function interrupt(): never {
  if (ownProcess()?.isForeground === true) {
    process.stdin.setRawMode(false);
    process.kill(0, 'SIGINT');
    // The command would end before the event loop delivers it.
    process.emit('SIGINT', 'SIGINT');
  }
  throw new SilentFailure(exitCodes.interrupted);
}
