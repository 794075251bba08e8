/** The packed packages in a CommonJS project, with the tools that applications use, against a real cluster. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, test } from 'node:test';
import { plainEnvironment, quietly, run } from '../support/installing.js';
import { withCluster } from '../support/with-cluster.js';
import { leftToNightly } from '../../size.js';
import { directoryOnDisk } from '../../support/directories.js';

const skip = process.env.TEST_INSTALL === undefined ? 'run by npm run test:install' : leftToNightly;

const tools = [
  '@arethetypeswrong/cli@0.18.6',
  '@types/jest@30.0.1',
  '@types/node@26.6.13',
  'esbuild@0.28.2',
  'jest@30.5.2',
  'publint@0.3.25',
  'ts-jest@29.4.16',
  // ts-jest does not run on TypeScript 7.
  'typescript@6.0.3',
];

/** Valid as JavaScript and as TypeScript. The diff needs a package that exports its default in two ways. */
const roundTrip = `
  async function roundTrip() {
    const client = await connect(String(process.env.SERVER));
    await client.kv.put(Buffer.from('k'), new TextEncoder().encode('v'));
    const value = await exclusively(client, 'lock', () => client.text.get('k'));
    const error = await client.kv.get('k', { revision: 1e9 }).catch((thrown) => thrown);
    await client.close();
    const diff = diffValues(Buffer.from('a\\nb\\n'), Buffer.from('a\\nc\\n'));
    return [value, error instanceof QuorateError, diff.kind].join();
  }`;
const names = '{ connect, diffValues, exclusively, QuorateError }';
const expected = 'v,true,text';

const jestTests = `${roundTrip}
  test('a real cluster', async () => expect(await roundTrip()).toBe('${expected}'), 60_000);
  test('a test cluster', async () => {
    const cluster = await testCluster();
    const client = await cluster.client();
    await exclusively(client, 'lock', () => client.json().put('k', { a: [1] }));
    cluster.kill('leader');
    expect(await cluster.until(client.json().get('k'))).toStrictEqual({ a: [1] });
    await expect(client.kv.get('k', { revision: 1e9 })).rejects.toBeInstanceOf(QuorateError);
    await cluster.close();
  }, 60_000);`;

describe('in a CommonJS project', { skip }, async () => {
  const cwd = directoryOnDisk();
  const [server] = (await withCluster({ nodes: 1, clusterName: 'quorate' })).servers;
  const env = { ...plainEnvironment, SERVER: server };
  const write = (name: string, text: string): void => writeFileSync(join(cwd, name), text);
  const node = async (...words: string[]) => (await run(process.execPath, words, { cwd, env })).stdout.trim();
  const tool = (name: string, ...words: string[]) => run(join(cwd, 'node_modules/.bin', name), words, { cwd, env });
  const tarballs: string[] = [];

  before(async () => {
    const destination = ['--silent', '--pack-destination', cwd];
    const client = await run(process.execPath, ['deploy/client-package/pack.mjs', ...destination], { env });
    const whole = await run('npm', ['pack', ...destination], { env });
    tarballs.push(...[client, whole].map(({ stdout }) => `./${stdout.trim()}`));
    write('package.json', '{"private":true}');
    await run('npm', ['install', '--ignore-scripts', ...quietly, ...tarballs, ...tools], { cwd, env });
  });

  test('publint and @arethetypeswrong/cli find no fault in either package', async () => {
    for (const tarball of tarballs) {
      await tool('publint', 'run', '--strict', tarball);
      await tool('attw', tarball);
    }
  });

  test('Jest without a configuration runs the client and the test kit', async () => {
    const imports = `const ${names} = require('quorate-client'); const { testCluster } = require('quorate/testing');`;
    write('plain.test.js', imports + jestTests);
    await tool('jest', 'plain.test.js');
  });

  test('ts-jest runs them, and their types hold with module: commonjs and node16', async () => {
    const imports = `import ${names} from 'quorate-client'; import { testCluster } from 'quorate/testing';`;
    write('typed.test.ts', `${imports}${jestTests}\n// @ts-expect-error: text\nvoid (() => connect({ servers: 5 }));`);
    const compilerOptions = { module: 'commonjs', target: 'es2022', strict: true, types: ['jest', 'node'] };
    write('tsconfig.json', JSON.stringify({ compilerOptions }));
    await tool('jest', '--preset=ts-jest', 'typed.test.ts');
    await tool('tsc', '--noEmit');
    await tool('tsc', '--noEmit', '--module', 'node16');
  });

  test("esbuild's bundles run, as ES modules and as CommonJS", async () => {
    for (const name of ['quorate-client', 'quorate']) {
      write('app.mjs', `import ${names} from '${name}'; ${roundTrip} roundTrip().then(console.log);`);
      for (const [format, file] of Object.entries({ esm: 'out.mjs', cjs: 'out.cjs' })) {
        await tool('esbuild', 'app.mjs', '--bundle', '--platform=node', `--format=${format}`, `--outfile=${file}`);
        assert.equal(await node(file), expected, `${name} as ${format}`);
      }
    }
  });

  test("a browser's bundle does not import the diff package, whose default export Turbopack loses", async () => {
    for (const name of ['quorate-client', 'quorate']) {
      write('page.mjs', `export { diffValues } from '${name}';`);
      const { stdout } = await tool('esbuild', 'page.mjs', '--bundle', '--format=esm', '--external:@jest/*');
      assert.doesNotMatch(stdout, /from "@jest/, name);
    }
  });

  test('require gives the same copy as import, where Node.js can require ES modules', async () => {
    const compare = `import('quorate-client').then(({ op }) => console.log(op === require('quorate-client').op))`;
    assert.equal(await node('-e', compare), 'true');
    assert.equal(await node('--no-experimental-require-module', '-e', compare), 'false');
  });

  test("two copies and the program's nats.js all connect, and each copy dials with its own code", async () => {
    write(
      'copies.cjs',
      `// It greets, and refuses the login.
      const full = require('node:net').createServer((socket) => {
        socket.on('error', () => {});
        socket.write('INFO {"version":"2.10.0","max_payload":1048576,"headers":true,"proto":1}\\r\\n');
        socket.once('data', () => socket.end("-ERR 'maximum connections exceeded'\\r\\n"));
      });
      full.listen(0, '127.0.0.1', async () => {
        const refusalOf = ({ connect }) =>
          connect('nats://127.0.0.1:' + full.address().port).catch((error) => error.cause);
        const copies = [require('quorate-client'), await import('quorate-client')];
        const alone = await refusalOf(copies[0]);
        for (const { connect } of [...copies, copies[0]]) await (await connect(process.env.SERVER)).close();
        await (await require('nats').connect({ servers: process.env.SERVER })).close();
        const beside = await refusalOf(copies[0]);
        console.log(beside.message, beside.constructor === alone.constructor);
        full.close();
      });`,
    );
    assert.equal(await node('--no-experimental-require-module', 'copies.cjs'), 'maximum connections exceeded true');
  });
});
