/** Calls a program's listeners, so that their failures are reported and disturb nothing else. */

/** The default report. `what` names the culprit, as in "the onChange of openConfig". */
export function logFailure(what: string, error: unknown): void {
  try {
    console.error('quorate: %s failed:', what, error);
  } catch {
    console.error('quorate: %s failed with an error that cannot be printed', what);
  }
}

/**
 * Runs `call` at once, and does not wait for it. What it throws or rejects with goes to `onFailure`, or else to the
 * log. If `onFailure` fails too, both errors are logged.
 */
export function notify(what: string, call: () => unknown, onFailure?: (error: unknown) => unknown): void {
  const report = (error: unknown): void => {
    if (onFailure === undefined) return logFailure(what, error);
    const logBoth = (second: unknown): void => {
      logFailure(what, error);
      if (second !== error) logFailure('the handler of that error', second);
    };
    catchFailure(() => onFailure(error), logBoth);
  };
  catchFailure(call, report);
}

function catchFailure(call: () => unknown, onFailure: (error: unknown) => void): void {
  try {
    const result = call();
    if (result !== undefined) Promise.resolve(result).catch(onFailure);
  } catch (error) {
    onFailure(error);
  }
}
