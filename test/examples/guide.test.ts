/** The code of the client's guide compiles against the package's types, and prints what its comments say. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { withCluster } from '../process/support/with-cluster.js';
import { blocks } from './blocks.js';
import { compile, pointAt, promisedBy, read, run } from './documents.js';
import { startProgram } from './program.js';

/** The blocks of each of these pages are one program. */
const pages = ['client', 'locks', 'partitions', 'recipes', 'workflows', 'client-in-production'];
const programOf = (path: string): string => blocks(read(path), 'ts').join('\n');

const sources = new Map([
  ...pages.map((page) => [`${page}.ts`, programOf(`docs/${page}.md`)] as const),
  ['readme.ts', programOf('README.md')],
  ['inspector.ts', programOf('docs/inspector.md')],
  // Each block of this page is a file, named by its first line.
  ...blocks(read('docs/first-service.md'), 'ts').map((block) => [block.slice(3, block.indexOf('\n')), block] as const),
]);
const folder = compile('guide', sources);
const cluster = await withCluster({ clusterName: 'quorate' });
const [server = ''] = cluster.servers;

for (const page of pages) {
  test(`docs/${page}.md`, async () => {
    assert.deepEqual(await run(join(folder, `${page}.js`), server), promisedBy(sources.get(`${page}.ts`) ?? ''));
  });
}

test('docs/inspector.md: the program prints the states of its lock', async () => {
  assert.match((await run(join(folder, 'inspector.js'), server)).join('\n'), /→ .*held/);
});

test('docs/first-service.md: the service runs its job, and stops at Ctrl-C', async () => {
  const client = await cluster.connect();
  const service = startProgram(cluster, pointAt(join(folder, 'main.js'), server));
  await service.prints(/^Hello, world$/);
  for await (const event of client.text.watch('shop/report', { initialState: true })) {
    assert.equal(event.type === 'put' && event.value, 'a counts 1');
    break;
  }
  service.child.kill('SIGINT');
  assert.equal(await service.ended, 0);
  assert.equal((await client.text.list('shop/instances/')).count, 0);
});

test('docs/first-service.md: its test passes', async () => {
  assert.ok((await run(join(folder, 'service.test.js'), server)).some((line) => / pass 1$/.test(line)));
});

test('the guide calls every recipe that the package exports', () => {
  const exported = [...read('client/index.ts').matchAll(/^export \{([^}]*)\} from '\.\/(?:recipes|values)\//gm)];
  const words = exported.flatMap(([, names = '']) => names.match(/\b[a-z]\w+/g) ?? []);
  const recipes = words.filter((word) => word !== 'type' && word !== 'as');
  assert.ok(recipes.includes('createMutex'));
  const code = [...sources.values()].join('\n');
  assert.deepEqual(
    recipes.filter((name) => !new RegExp(`\\b${name}[(<]`).test(code)),
    [],
  );
});
