/** etcdctl commands that run until somebody ends them: what they print is awaited line by line. */
import { Program } from '../support/programs.js';

export function beginEtcdctl(endpoints: string, ...words: readonly string[]) {
  const program = new Program('etcdctl', words, { env: { ETCDCTL_ENDPOINTS: endpoints } });
  return {
    /** All lines so far, log lines of etcdctl's client left out. */
    get lines(): readonly string[] {
      return program.lines('both').filter((line) => !line.startsWith('{"level":'));
    },
    /** Resolves with the first lines, once there are so many; rejects when it ends before. */
    async first(count: number): Promise<readonly string[]> {
      await program.until(`etcdctl ${words.join(' ')} prints ${count} lines`, () => this.lines.length >= count);
      return this.lines.slice(0, count);
    },
    ended: program.ended,
    say: (text: string) => void program.child.stdin.write(text),
    /** As Ctrl-C does; resolves when it has ended. */
    interrupt: () => program.stop('SIGINT'),
  };
}
