/** The abort signals of sessions and locks. */

/**
 * [safety] Runs `check`, which may abort the signal, whenever the signal's state is read. After a process was frozen,
 * the program's own timers and requests may run before the timer that would abort it.
 */
export function checkOnRead(signal: AbortSignal, check: () => unknown): AbortSignal {
  const inherited = Object.getPrototypeOf(signal) as AbortSignal;
  let isChecking = false;
  const checkOnce = (): void => {
    // A runtime may read the signal while it aborts it.
    if (isChecking || Reflect.get(inherited, 'aborted', signal)) return;
    isChecking = true;
    try {
      check();
    } finally {
      isChecking = false;
    }
  };
  for (const name of ['aborted', 'reason', 'throwIfAborted'] as const) {
    const get = (): unknown => {
      checkOnce();
      return Reflect.get(inherited, name, signal);
    };
    Object.defineProperty(signal, name, { get, configurable: true });
  }
  return signal;
}
