/** The programs of the last release's manual, taken from this clone's history, compile and run with today's client. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { before, describe, test } from 'node:test';
import { LAST_RELEASE, releasedIsMissing as skip } from '../process/faults/released-build.js';
import { withCluster } from '../process/support/with-cluster.js';
import { blocks } from './blocks.js';
import { compile, promisedBy, root, run } from './documents.js';
import { startProgram } from './program.js';

const git = (...args: readonly string[]): string => execFileSync('git', args, { cwd: root, encoding: 'utf8' });
const read = (path: string): string => git('show', `${LAST_RELEASE}:${path}`);
const sourceOf = (path: string): string => (path.endsWith('.md') ? blocks(read(path), 'ts').join('\n') : read(path));
const examples = (): string[] => git('ls-tree', '--name-only', LAST_RELEASE, 'examples/').match(/^.*\.ts$/gm) ?? [];

/** The blocks of each are one program, whose comments say what it prints. */
const guides = ['client', 'locks', 'partitions', 'recipes', 'client-in-production'].map((page) => `docs/${page}.md`);

/** Other documents whose blocks are one program, and the tests with `quorate/testing`, with what each prints. */
const programs: Readonly<Record<string, RegExp>> = {
  'README.md': /^only one process runs this at a time$/m,
  'docs/history.md': /path: '.replicas', before: '3', after: '30'/,
  'docs/inspector.md': /→ .*held/,
  'test/examples/campaigner.test.ts': / fail 0$/m,
  'test/examples/reporter-machine.test.ts': / fail 0$/m,
  'test/examples/settings.test.ts': / fail 0$/m,
};

/** The examples that run until they are stopped, with a line that shows them at work. */
const services: Readonly<Record<string, RegExp>> = {
  'examples/04-election.ts': /^a leads$/,
  'examples/10-schedule.ts': /^a runs tick /,
  'examples/12-xstate.ts': /leading/,
  'examples/14-cron.ts': / waits until /,
};

/** `settings.test.ts` stores an invalid value and stops the cluster on purpose, and gives no handler. */
const VALIDATOR_REPORT =
  /^quorate: the configuration .* is not usable: workers is -1.*\n.* is not up to date.*\n(.* is up to date again\n)?/;

/** It needs JetStream, so it is only compiled. docs/partitions.md runs the same recipe. */
const PARTITIONS = 'examples/13-partitions.ts';

function sources(): ReadonlyMap<string, string> {
  const paths = [...examples(), ...guides, ...Object.keys(programs)];
  // Each block of this page is a file, named by its first line.
  const firstService = blocks(read('docs/first-service.md'), 'ts');
  return new Map([
    ['client/index.ts', "export * from 'quorate';"],
    ['machines/index.ts', "export * from 'quorate/machines';"],
    ['test-kit/testing/index.ts', "export * from 'quorate/testing';"],
    ...paths.map((path) => [path.replace(/\.md$/, '.ts'), sourceOf(path)] as const),
    ...firstService.map((block) => [block.slice(3, block.indexOf('\n')), block] as const),
  ]);
}

describe('the programs of the last release', { skip }, () => {
  let folder: string;
  before(() => void (folder = compile('released', sources(), read('docs/client.md'))));
  const built = (path: string): string => join(folder, path.replace(/\.\w+$/, '.js'));

  test('those in its documents', async (t) => {
    const [server = ''] = (await withCluster({ nodes: 1, clusterName: 'quorate' }, t)).servers;
    for (const path of guides) assert.deepEqual(await run(built(path), server), promisedBy(sourceOf(path)), path);
    for (const [path, prints] of Object.entries({ ...programs, 'service.test.ts': / pass 1$/m })) {
      const report = path.endsWith('settings.test.ts') ? VALIDATOR_REPORT : undefined;
      assert.match((await run(built(path), server, report)).join('\n'), prints, path);
    }
  });

  test('its examples', async (t) => {
    const cluster = await withCluster({ nodes: 1 }, t);
    const expected = read('test/examples/examples.test.ts');
    const runExample = async (path: string): Promise<void> => {
      const works = services[path];
      const program = startProgram(cluster, built(path), ...(works === undefined ? [] : ['a']));
      t.after(() => void program.child.kill('SIGKILL'));
      if (works !== undefined) await program.prints(works).then(() => program.child.kill('SIGTERM'));
      assert.equal(await program.ended, 0, path);
      // The lines of the others depend on timing.
      if (!/keys|lease|lock|configuration|liveness|raft/.test(path)) return;
      assert.notDeepEqual(program.lines, [], path);
      for (const line of program.lines) assert.ok(expected.includes(line), `${path} prints ${line}`);
    };
    const [first = '', ...others] = examples().filter((path) => /\/\d\d-/.test(path) && path !== PARTITIONS);
    // The first one compacts, which would disturb the others.
    await runExample(first);
    // Three at a time: the examples have leases of 2 s, which a crowded machine would let expire.
    while (others.length > 0) await Promise.all(others.splice(0, 3).map(runExample));
  });
});
