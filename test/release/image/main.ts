/** `npm run test:image`: the image of `npm run release` under runc, always with a read-only root. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { chmodSync, chownSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, test } from 'node:test';
import { parse } from 'yaml';
import { until } from '../../kubernetes/processes.js';
import { bind, newFolder, removeContainers } from '../containers.js';
import type { Container } from '../containers.js';
import { config, newVolume, runImage } from './image.js';

const MiB = 2 ** 20;
const limited = { timeout: 300_000 };
const serve = [
  'serve',
  '--name=n1',
  '--data-dir=/data/n1',
  '--auto-peer-key',
  '--listen-peer-urls=https://127.0.0.1:2380',
];
const clientUrls = ['--listen-client-urls=http://0.0.0.0:2379', '--advertise-client-urls=http://127.0.0.1:2379'];
const ctl = 'quoratectl --data-dir /data/n1';

async function ready(container: Container): Promise<Container> {
  await until('it is ready', () => assert.ok(/^ready: /m.test(container.output()), container.output()));
  return container;
}

afterEach(removeContainers);

for (const [user, entrypoint, words, client] of [
  [config.User, 'quorate', ['up'], 'quoratectl'],
  ['54321:54321', 'quorate', serve, ctl],
  ['0:0', 'quorate-etcd', ['--data-dir=/data/n1', ...clientUrls], ctl],
] as const) {
  test(`${entrypoint} ${words[0]} as ${user} keeps a key through SIGKILL, and stops on SIGTERM`, limited, async () => {
    const options = { user, entrypoint, data: newVolume('/data') };
    const first = await ready(runImage(words, options));
    assert.throws(() => first.sh('touch /tmp/file'), /Read-only file system/);
    first.sh(`${client} put greeting hello`);
    await first.stop('SIGKILL');
    const second = await ready(runImage(words, options));
    assert.equal(second.sh(`${client} get greeting --print-value-only`), 'hello');
    second.sh(`${client} snapshot save backup.db; quorate restore backup.db --name n1 --data-dir restored`);
    assert.equal(await second.stop('SIGTERM'), 0, second.output());
  });
}

test('SIGTERM ends a node that still waits for NATS', limited, async () => {
  const node = runImage(['serve', '--name=n1', '--servers=nats://127.0.0.1:4222']);
  await until('it waits', () => assert.match(node.output(), /NATS/));
  assert.equal(await node.stop('SIGTERM'), 0, node.output());
});

test('SIGTERM ends a node that is still loading', limited, async () => {
  // deploy/bin/quorate adds this listener just before it loads the program.
  const signal = `process.on('newListener', (name) => name === 'beforeExit' && process.kill(1, 'SIGTERM'))`;
  const node = runImage(serve, { env: [`NODE_OPTIONS=--import=data:text/javascript,${encodeURIComponent(signal)}`] });
  assert.match(String(await node.exitCode), /^(0|143)$/, node.output());
});

test('the heap follows the memory limit', limited, async (t) => {
  for (const limit of [512, 1_024, 2_048, 4_096]) {
    const script = 'v8.getHeapStatistics().heap_size_limit';
    const container = runImage(['--print', script], { entrypoint: 'node', memory_bytes: limit * MiB });
    await container.exitCode;
    const heap = Number(container.output()) / MiB;
    t.diagnostic(`${heap} of ${limit} MiB`);
    assert.ok(heap > 0.4 * limit && heap < 0.6 * limit, `a heap of ${heap} MiB under a limit of ${limit}`);
  }
});

interface Service {
  readonly command: readonly string[];
  readonly healthcheck: { readonly test: readonly string[] };
}

test('the nodes of compose.yaml become healthy and back up, on volumes that belong to uid 1000', limited, async () => {
  const text = readFileSync('deploy/compose.yaml', 'utf8').replace(/\$\{\w+:-(\w+)\}/g, '$1');
  const names = ['n1', 'n2', 'n3'] as const;
  const { services } = parse(text, { merge: true }) as { services: Record<(typeof names)[number], Service> };
  const [files, backups] = [newFolder(), privateVolume()];
  writeFileSync(join(files, 'hosts'), names.map((name, at) => `10.0.0.${at + 1} ${name}\n`).join(''));
  writeFileSync(join(files, 'key'), randomBytes(32).toString('hex'));
  const mounts = [
    bind(join(files, 'hosts'), '/etc/hosts', 'ro'),
    bind(join(files, 'key'), '/run/secrets/peer-key', 'ro'),
    bind(backups, '/backups', 'rw'),
  ];
  const nodes = names.map((name, at) => {
    const options = { data: privateVolume(), env: ['QUORATE_BACKUP_INTERVAL=5s'], mounts, host: at + 1 };
    return runImage(services[name].command, options);
  });
  const healthcheck = services.n1.healthcheck.test.slice(1).map((word) => JSON.stringify(word));
  for (const node of nodes) {
    await ready(node);
    await until('it is healthy', () => node.sh(healthcheck.join(' ')));
    node.sh('quoratectl put greeting hello');
  }
  await until('there is a backup', () => readdirSync(backups).some((name) => !name.endsWith('.part')));
  for (const node of nodes) assert.equal(await node.stop('SIGTERM'), 0, node.output());
});

/** The image of 0.1.0 ran as this user. */
function privateVolume(): string {
  const volume = newFolder();
  chownSync(volume, 1_000, 1_000);
  chmodSync(volume, 0o700);
  return volume;
}
