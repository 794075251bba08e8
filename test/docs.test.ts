/** The documents say what is so: drawings are of this build, links lead somewhere, and their examples run. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { drawDocuments } from '../scripts/docs-gen/main.js';
import { routes } from '../transport/etcd-api/json/gateway-routes.js';
import { blocks } from './examples/blocks.js';
import { conversations, type DocumentCluster, patternOf, startDocumentCluster } from './examples/document-cluster.js';
import { runNats } from './examples/nats-commands.js';
import { checkExchange } from './interop/nats/described-client.js';

const root = fileURLToPath(new URL('../../', import.meta.url));
const requests = readFileSync(join(root, 'docs', 'reference', 'requests.md'), 'utf8');
const etcdApi = readFileSync(join(root, 'docs', 'etcd-api.md'), 'utf8');
const { include } = JSON.parse(readFileSync(join(root, 'tsconfig.json'), 'utf8')) as { include: string[] };
const topFolders = [...include, 'deploy'];
const files = topFolders.flatMap((folder) =>
  readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((path) => join(folder, path)),
);
const pages = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' }).filter((page) =>
  page.endsWith('.md'),
);
const textOf = (page: string): string => readFileSync(join(root, 'docs', page), 'utf8');
const readmeOf = (folder: string): string => `${folder}/README.md`;
const documents = [
  ...['README.md', 'CHANGELOG.md', 'CONTRIBUTING.md', 'SECURITY.md', 'DESIGN.md', 'client/recipes/README.md'],
  ...['machines/statecharts.md', 'test/bench/figures/results.md', 'test/etcd-tests.md'],
  ...['actors/coordination', 'actors/watch-hub', 'machines/raft', 'transport/nats', 'transport/wire'].map(readmeOf),
  ...topFolders.map(readmeOf),
  ...['common/network', 'common/operations', 'deploy/client-package', 'test/kubernetes'].map(readmeOf),
  ...['actors/inspector', 'actors/requests', 'examples/test-server', 'transport/http2'].map(readmeOf),
  ...['bench/figures', 'model-check', 'mutation', 'process/chaos', 'process/disk', 'process/sites'].map((folder) =>
    readmeOf(`test/${folder}`),
  ),
  ...pages.map((page) => `docs/${page}`),
];

describe('drawings', () => {
  test('every machine of the project is among the diagrams', () => {
    const diagrams = readFileSync(join(root, 'machines', 'statecharts.md'), 'utf8');
    for (const path of files.filter((file) => file.endsWith('.machine.ts'))) {
      assert.ok(diagrams.includes(`[${path}](`), `${path} is not drawn`);
    }
  });

  for (const { document, is, shouldBe } of drawDocuments()) {
    test(`${document} shows this build (npm run draw brings it up to date)`, () => assert.equal(is, shouldBe));
  }
});

test('docs/README.md lists each page once', () => {
  const listed = [...textOf('README.md').matchAll(/^- \[.+?\]\((\w.*?\.md)\)/gm)].map(([, page]) => page);
  const current = pages.filter((page) => page !== 'README.md');
  assert.deepEqual(listed.sort(), current.sort());
});

test('links and named files are there', () => {
  const missing: string[] = [];
  for (const document of documents) {
    const text = readFileSync(join(root, document), 'utf8');
    for (const [, target = ''] of text.matchAll(/\]\((?!https?:)([^)#?]+)/g)) {
      if (!existsSync(join(root, dirname(document), target))) missing.push(`${document} links to ${target}`);
    }
    for (const [, label = ''] of text.replace(/`[^`]*`/g, '').matchAll(/\]\[([^\]]+)\]/g)) {
      if (!text.includes(`\n[${label}]: `)) missing.push(`${document} does not define the link [${label}]`);
    }
    for (const [, name = ''] of text.matchAll(/`([\w./-]+\.(?:ts|mjs))`/g)) {
      if (!files.some((path) => path === name || path.endsWith(`/${name}`))) missing.push(`${document} names ${name}`);
    }
  }
  assert.deepEqual(missing, []);
});

for (const folder of ['actors/requests', 'actors/watch-hub', 'client']) {
  test(`the walk in ${readmeOf(folder)} names functions that its files have`, () => {
    const text = readFileSync(join(root, readmeOf(folder)), 'utf8');
    const rows = [...text.matchAll(/\| `(\S+\.ts)` \| (`.*?`) \|/g)];
    assert.ok(rows.length > 0);
    for (const [, file = '', functions = ''] of rows) {
      const path = files.includes(file) ? file : join(folder, file);
      const words: readonly string[] = readFileSync(join(root, path), 'utf8').match(/#?\w+/g) ?? [];
      for (const name of functions.match(/#?\w+/g) ?? []) assert.ok(words.includes(name), `${path} has no ${name}`);
    }
  });
}

const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replace(/[^\w -]/g, '')
    .replaceAll(' ', '-');
const anchorsIn = (text: string): string[] =>
  [...text.matchAll(/^#+ (.*)$/gm)].map(([, heading = '']) => anchorOf(heading));

test('a link to a section names a heading', () => {
  const broken = documents.flatMap((document) =>
    [...readFileSync(join(root, document), 'utf8').matchAll(/\]\(([\w./-]*)#(?!L\d)([^)]+)\)/g)].flatMap(
      ([, page, anchor]) => {
        const target = readFileSync(page ? join(root, dirname(document), page) : join(root, document), 'utf8');
        return anchorsIn(target).includes(anchor ?? '') ? [] : [`${document} links to ${page}#${anchor}`];
      },
    ),
  );
  assert.deepEqual(broken, []);
});

/** The requests of `nats req` commands, without help and the one that shows an unknown subject. */
const natsRequestsIn = (text: string) =>
  [...text.matchAll(/^(?:\$ )?nats req (?:--\S+ \S+ )*(\S+) '(.*)'/gm)]
    .map(([, subject = '', request = '']) => ({ subject, request }))
    .filter(({ subject }) => subject !== 'quorate.help' && subject !== 'quorate.kv.get');

test('the published schemas allow every request in the documents', () => {
  const found = documents.flatMap((document) => natsRequestsIn(readFileSync(join(root, document), 'utf8')));
  assert.ok(found.length > 10);
  for (const { subject, request } of found) checkExchange(subject, request);
});

describe('the examples run as they stand', () => {
  let cluster: DocumentCluster;
  before(async () => {
    cluster = await startDocumentCluster();
  });
  after(() => cluster.stop());

  for (const { command, answer } of [textOf('nats-service.md'), requests].flatMap(conversations)) {
    test(command, async () => {
      const rows = answer.split('\n').length - 1;
      const output = await runNats(cluster.servers, command, rows);
      const unpadded = (text: string): string => text.trimEnd().replace(/ +│/g, ' │');
      assert.match(unpadded(output), patternOf(unpadded(answer)));
      for (const { subject, request } of natsRequestsIn(command)) checkExchange(subject, request, output.split('\n'));
    });
  }

  test('the TypeScript of docs/etcd-api.md', () => {
    assert.equal(run(cluster.withRealPorts(etcdApi)), 'good evening\n');
  });

  test('docs/etcd-api.md names what is unimplemented, and nothing else', async () => {
    const missing: string[] = [];
    for (const { path, service, method } of routes()) {
      if (!/\.(Cluster|Auth|Maintenance)$/.test(service)) continue;
      const { status } = await fetch(cluster.withRealPorts(`http://127.0.0.1:2379${path}`), {
        method: 'POST',
        body: '{}',
      });
      if (status === 501 && !missing.includes(method)) missing.push(method);
    }
    const [, subject = ''] = /^(.*) fail with `Unimplemented`/m.exec(etcdApi) ?? [];
    const named = subject.match(/[A-Z]\w+/g) ?? [];
    assert.deepEqual(named.sort(), missing.sort());
  });

  /** The document's TypeScript, one block after the other, as one program. */
  function run(text: string): string {
    const example = blocks(text, 'ts').join('\n');
    // Inside the package its own name leads to it, as it does for those who have installed it.
    const path = join(root, 'dist', 'document-example.mjs');
    writeFileSync(path, example.replace('nats://127.0.0.1:4222', cluster.servers[0] ?? ''));
    return execFileSync(process.execPath, [path], { encoding: 'utf8' });
  }
});
