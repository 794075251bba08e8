/** Scenes that need several etcdctl at once: watchers, lock holders, candidates. Each returns the lines to compare. */
import { until } from '../support/until.js';
import { runEtcdctl } from './etcd-process.js';
import { maskText } from './masks.js';
import { beginEtcdctl } from './running-etcdctl.js';

type Scene = (endpoints: string) => Promise<readonly string[]>;

/** Runs to its end, and gives what it printed. */
const run = (endpoints: string, ...words: readonly string[]): string => {
  const { stdout, stderr } = runEtcdctl(endpoints, { words });
  return stdout.toString() + stderr;
};

/** Resolves with how many keys there are, once there are so many. */
async function untilCount(endpoints: string, prefix: string, count: number): Promise<number> {
  const keys = () => run(endpoints, 'get', prefix, '--prefix', '--keys-only').split('\n').filter(Boolean);
  await until(`${prefix} has ${count} keys`, () => keys().length >= count);
  return keys().length;
}

const revision = (endpoints: string): number =>
  Number(/"revision":(\d+)/.exec(run(endpoints, 'get', 'none', '-w', 'json'))?.[1]);

/** Resolves once exactly these keys and values are there, the prefix left out; else the test's time runs out. */
export async function pairsUnder(endpoints: string, prefix: string, pairs: readonly string[]): Promise<void> {
  await until(`${prefix} has ${pairs.join(' ')}`, () => {
    const words = run(endpoints, 'get', prefix, '--prefix').split('\n');
    const there = words.flatMap((word, at) => (at % 2 === 1 ? [`${words[at - 1]?.slice(prefix.length)}=${word}`] : []));
    return there.join(' ') === pairs.join(' ');
  });
}

const watching: Scene = async (endpoints) => {
  const reported: string[] = [];
  const from = `--rev=${revision(endpoints) + 1}`;
  const watch = beginEtcdctl(endpoints, 'watch', 'scene/', '--prefix', '--prev-kv', from);
  const keys = beginEtcdctl(endpoints, 'watch', 'scene/a', 'scene/b', from);
  const asked = beginEtcdctl(endpoints, 'watch', '-i');
  asked.say(`watch scene/ --prefix ${from}\nwatch scene/a --prev-kv ${from}\n`);
  const ran = beginEtcdctl(endpoints, 'watch', 'scene/b', from, '--', 'sh', '-c', 'echo $ETCD_WATCH_EVENT_TYPE');
  run(endpoints, 'put', 'scene/a', '1');
  run(endpoints, 'put', 'scene/a', '2');
  run(endpoints, 'put', 'scene/b', '3', '--lease=0');
  // Delivered together, both events are printed before the command runs for either.
  await ran.first(4);
  run(endpoints, 'del', 'scene/', '--prefix');
  reported.push('prefix:', ...(await watch.first(21)));
  reported.push('range:', ...(await keys.first(9)));
  // The two watches of one stream take turns as they please.
  reported.push('interactive:', ...[...(await asked.first(28))].sort());
  reported.push('with a command:', ...(await ran.first(8)));
  asked.say('progress\n');
  const [progress = ''] = (await asked.first(29)).slice(28);
  reported.push(progress.replace(/\d+/, '#'));
  await Promise.all([watch, keys, asked, ran].map((each) => each.interrupt()));
  return reported;
};

const locking: Scene = async (endpoints) => {
  const first = beginEtcdctl(endpoints, 'lock', 'scene');
  const reported = [...(await first.first(1))];
  const second = beginEtcdctl(endpoints, 'lock', 'scene', '--ttl=5');
  const waiting = await untilCount(endpoints, 'scene/', 2);
  reported.push(`waiting: ${waiting}, second so far: ${second.lines.length}`);
  await first.interrupt();
  reported.push(...(await second.first(1)));
  await second.interrupt();
  reported.push(`left: ${run(endpoints, 'get', 'scene/', '--prefix', '--keys-only')}`);
  reported.push(run(endpoints, 'lock', 'scene', 'echo', 'held'));
  return reported;
};

const electing: Scene = async (endpoints) => {
  const first = beginEtcdctl(endpoints, 'elect', 'scene', 'one');
  const reported = [...(await first.first(2))];
  const listener = beginEtcdctl(endpoints, 'elect', '-l', 'scene');
  reported.push('heard:', ...(await listener.first(2)));
  const second = beginEtcdctl(endpoints, 'elect', 'scene', 'two');
  await first.interrupt();
  reported.push(...(await second.first(2)), 'heard:', ...(await listener.first(4)).slice(2));
  await Promise.all([second.interrupt(), listener.interrupt()]);
  reported.push(`left: ${run(endpoints, 'get', 'scene/', '--prefix', '--keys-only')}`);
  return reported;
};

const keeping: Scene = async (endpoints) => {
  const [, lease = ''] = /^lease (\S+) granted/.exec(run(endpoints, 'lease', 'grant', '3')) ?? [];
  const kept = beginEtcdctl(endpoints, 'lease', 'keep-alive', lease);
  const reported = [...(await kept.first(3))];
  run(endpoints, 'lease', 'revoke', lease);
  // More renewals may be printed before the revocation arrives.
  let last = reported[0];
  for (let count = 4; last === reported[0] && count < 30; count++) last = (await kept.first(count)).at(-1);
  reported.push(last ?? '');
  await kept.interrupt();
  return reported;
};

const inquiring: Scene = async (endpoints) => {
  const lines = [
    ['alarm', 'list'],
    ['alarm', 'disarm'],
    ['defrag'],
    ['endpoint', 'health', '--cluster'],
    ['endpoint', 'status'],
    ['endpoint', 'status', '--cluster', '-w', 'json'],
    ['endpoint', 'hashkv', '--cluster'],
    ['member', 'list'],
    ['--user', 'root:x', 'get', 'none'],
  ];
  return lines.map((words) => {
    const { stdout, stderr, code } = runEtcdctl(endpoints, { words });
    return `${words.join(' ')}: ${code}\n${shape(stdout.toString() + stderr)}`;
  });
};

/** To each member in turn, and back: the current leader hands over, and one of them to itself. */
const choosing: Scene = async (endpoints) => {
  const members = run(endpoints, 'member', 'list').split('\n').filter(Boolean);
  const ids = members.map((member) => member.slice(0, member.indexOf(',')));
  const reported = [...ids, ...ids.slice(0, 1), ...ids.slice(0, 1)].map((id) => run(endpoints, 'move-leader', id));
  for (const words of [['1234'], ['zz'], [], [ids[0] ?? '', '-w', 'json']]) {
    const { stdout, stderr, code } = runEtcdctl(endpoints, { words: ['move-leader', ...words] });
    reported.push(`${code}: ${stdout.toString()}${stderr.replace(/^{"level":.*\n/gm, '')}`);
  }
  return reported;
};

/** Sizes, versions and places of members are each cluster's own; how many there are of what is not. */
const shape = (text: string): string =>
  text
    .split('\n')
    .filter((line) => !line.startsWith('{"level":'))
    .map((line) => line.replace(/127\.0\.0\.1:\d+/g, 'HOST').replace(/(nats:|http:\/\/)[^\s,"\]]+/g, 'URL'))
    .map((line) => line.replace(/\b(\d+\.\d+\.\d+|\d+(\.\d+)?(e-\d+|[mµn]?s)?( .?B)?|true|false)\b/g, '#'))
    .map((line) => line.replace(/\bn[123]\b/g, 'NAME').replace(/\b[0-9a-f]{12,16}\b/g, 'ID'))
    .sort()
    .join('\n');

export const scenes: Readonly<Record<string, Scene>> = {
  watching: masked(watching),
  locking: masked(locking),
  electing: masked(electing),
  keeping: masked(keeping),
  choosing: masked(choosing),
  inquiring,
};

function masked(scene: Scene): Scene {
  return async (endpoints) => (await scene(endpoints)).map(maskText);
}
