/** Logs a lasting problem twice: when it begins, and when it is over. */
import { CALM_MS, type LogCode } from '../../../common/log-codes.js';
import type { Logger } from '../ports.js';

/**
 * Returns the function to call at each check of the problem. `begins` and `ends` are the texts of the two lines.
 * `cause` gives further fields for the first line.
 */
export function ongoingWarning(logger: Logger, code: LogCode, begins: string, ends: string) {
  let span: { readonly first_ms: number; readonly last_ms: number } | null = null;
  return (
    now_ms: number,
    isPresent: boolean,
    figures: Record<string, number | string>,
    cause?: () => object | undefined,
  ): void => {
    if (isPresent) {
      if (span === null) logger.warn(begins, { code, ...figures, ...cause?.() });
      span = { first_ms: span?.first_ms ?? now_ms, last_ms: now_ms };
    } else if (span !== null && now_ms - span.last_ms >= CALM_MS) {
      const lasted_ms = Math.round(span.last_ms - span.first_ms);
      logger.info(ends, { code: 'recovered', ends: code, ...figures, lasted_ms });
      span = null;
    }
  };
}
