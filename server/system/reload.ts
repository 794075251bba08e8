/** Tools that renew certificates or rotate logs send SIGHUP to a server, which then reloads its files. */
import { isatty } from 'node:tty';

export const onReload = (reload: () => void): void => void process.on('SIGHUP', reload);

/** From now on, SIGHUP stops the server only if its terminal is gone. */
export function surviveHangup(): void {
  const terminals = [0, 1, 2].filter((descriptor) => isatty(descriptor));
  let isStopping = false;
  onReload(() => {
    if (isStopping || terminals.every((descriptor) => isatty(descriptor))) return;
    isStopping = true;
    process.kill(process.pid, 'SIGTERM');
  });
}
