/** `--only http2`: the CPU time of a small call in our HTTP/2 server and in `node:http2`, each in its own process. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { BODY } from '../../transport/http2/small-server.js';
import { processor_ms } from '../processor-time.js';
import { median } from '../measure.js';

const SERVERS = ['ours', 'node:http2'];
const CALLS = 10_000;
const ROUNDS = 5;

/** Returns the figures as Markdown. */
export async function benchHttp2(): Promise<string> {
  const rows: string[] = [];
  const servers = await Promise.all(SERVERS.map(start));
  try {
    for (const callers of [1, 100]) {
      const samples = servers.map((): number[] => []);
      // The first round is the warm-up.
      for (let round = 0; round <= ROUNDS; round++) {
        for (const [at, server] of servers.entries()) samples[at]?.push(await measure(server, callers));
      }
      rows.push(`| ${callers} | ${samples.map((each) => median(each.slice(1)).toFixed(0)).join(' | ')} |`);
    }
  } finally {
    for (const { child } of servers) child.kill();
  }
  const head = '\n| callers on one connection | µs of CPU time for a call: ours | `node:http2` |';
  return [head, '|---|--:|--:|', ...rows, ''].join('\n');
}

async function start(name: string) {
  const child = fork(new URL('http2-main.js', import.meta.url), [name]);
  const [port] = (await once(child, 'message')) as [number];
  return { child, port };
}

async function measure({ child, port }: Awaited<ReturnType<typeof start>>, callers: number): Promise<number> {
  const session = connect(`http://127.0.0.1:${port}`);
  const callRepeatedly = async (): Promise<void> => {
    for (let calls = 0; calls < CALLS / callers; calls++) {
      await once(session.request({ ':method': 'POST', ':path': '/call' }).end(BODY).resume(), 'end');
    }
  };
  const before_ms = processor_ms([child.pid ?? 0]);
  await Promise.all(Array.from({ length: callers }, callRepeatedly));
  session.close();
  return (1_000 * (processor_ms([child.pid ?? 0]) - before_ms)) / CALLS;
}
