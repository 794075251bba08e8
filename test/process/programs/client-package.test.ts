/** The client alone, as others install it: small, with types, and all that its README's program needs. */
import assert from 'node:assert/strict';
import { lstatSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, test } from 'node:test';
import { plainEnvironment as env, quietly, run } from '../support/installing.js';
import { withCluster } from '../support/with-cluster.js';
import { directoryOnDisk } from '../../support/directories.js';

const root = process.cwd();
const packages_max = 6;
const installed_bytes_max = 9 * 1024 * 1024;

const skip = process.env.TEST_INSTALL === undefined && 'run by npm run test:install';

describe('quorate-client', { skip }, () => {
  const cwd = directoryOnDisk();
  const installed = join(cwd, 'node_modules');
  let readme: string;
  before(async () => {
    const words = [join(root, 'deploy/client-package/pack.mjs'), '--silent', '--pack-destination', cwd];
    const tarball = (await run(process.execPath, words, { env })).stdout.trim();
    writeFileSync(join(cwd, 'package.json'), '{"private":true,"type":"module"}');
    await run('npm', ['install', ...quietly, `./${tarball}`], { cwd, env });
    readme = readFileSync(join(installed, 'quorate-client', 'README.md'), 'utf8');
    assert.ok(readme.includes(`npm install ./${tarball} `), 'the README names the tarball');
  });

  test('brings few packages, none of the servers, nothing native, and few bytes', () => {
    const lock = JSON.parse(readFileSync(join(installed, '.package-lock.json'), 'utf8')) as { packages: object };
    const names = Object.keys(lock.packages);
    assert.ok(names.includes('node_modules/quorate-client'));
    assert.ok(names.length <= packages_max, names.join(', '));
    assert.doesNotMatch(names.join(), /rocksdb|grpc|protobuf/);
    const paths = readdirSync(installed, { recursive: true, encoding: 'utf8' });
    assert.doesNotMatch(paths.join('\n'), /\.(node|gyp)$/m);
    const bytes = paths
      .map((path) => lstatSync(join(installed, path)))
      .reduce((sum, found) => sum + (found.isFile() ? found.size : 0), 0);
    assert.ok(bytes <= installed_bytes_max, `${bytes} bytes`);
  });

  test("its README's program passes strict type checks, libraries too, and runs against a cluster", async (t) => {
    const [, example = ''] = /^```ts\n([^]*?)^```$/m.exec(readme) ?? [];
    writeFileSync(join(cwd, 'example.ts'), example);
    const wrong = [
      "import { connect } from 'quorate-client';",
      '// @ts-expect-error: text',
      'connect({ servers: 5 });',
    ];
    writeFileSync(join(cwd, 'wrong.ts'), wrong.join('\n'));
    const modules = join(root, 'node_modules');
    const options = '--ignoreConfig --strict --target es2023 --module nodenext --types node --skipLibCheck false';
    const words = [...options.split(' '), '--typeRoots', join(modules, '@types'), 'example.ts', 'wrong.ts'];
    await run(process.execPath, [join(modules, 'typescript/bin/tsc'), ...words], { cwd, env });

    const cluster = await withCluster({ nodes: 1, clusterName: 'quorate' }, t);
    const program = readFileSync(join(cwd, 'example.js'), 'utf8');
    writeFileSync(join(cwd, 'example.js'), program.replace('nats://127.0.0.1:4222', cluster.servers[0] ?? ''));
    assert.equal((await run(process.execPath, ['example.js'], { cwd, env })).stdout, 'nobody was faster: true\n');
  });
});
