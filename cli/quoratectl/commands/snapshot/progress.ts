/** The progress bar of `snapshot save`. It is drawn on a terminal only, and erased when the work ends. */
import { realClock } from '../../../../server/process/clock.js';
import { formatSize } from '../../output/format-bytes.js';
import type { Terminal } from '../../terminal/terminal.js';

const REFRESH_MS = 100;
const BAR_WIDTH = 24;
const ERASE_LINE = '\r\x1b[K';

export interface SaveProgress {
  show(step: string, done_bytes: number, total_bytes: number): void;
  erase(): void;
}

export function saveProgress(terminal: Terminal): SaveProgress {
  let drawn = { step: '', at_ms: 0 };
  const draw = (line: string): void => {
    if (!terminal.columns) return;
    terminal.out(ERASE_LINE + line.slice(0, terminal.columns - 1));
    terminal.flush();
  };
  return {
    show: (step, done_bytes, total_bytes) => {
      const at_ms = realClock.now_ms();
      if (step === drawn.step && at_ms - drawn.at_ms < REFRESH_MS) return;
      drawn = { step, at_ms };
      if (total_bytes === 0) return draw(step);
      const share = Math.min(1, done_bytes / total_bytes);
      const bar = '='.repeat(Math.round(share * BAR_WIDTH)).padEnd(BAR_WIDTH);
      draw(`${step.padEnd(16)} [${bar}] ${String(Math.floor(share * 100)).padStart(3)}%  ${formatSize(done_bytes)}`);
    },
    erase: () => draw(''),
  };
}
