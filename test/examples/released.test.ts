/** The programs of the released versions, taken from this clone's history, compile and run with today's client. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { before, describe, test } from 'node:test';
import { withCluster } from '../process/support/with-cluster.js';
import { releasedIsMissing } from '../process/faults/released-build.js';
import { blocks } from './blocks.js';
import { compile, root, run } from './documents.js';
import { startProgram } from './program.js';

const git = (...args: readonly string[]): string => execFileSync('git', args, { cwd: root, encoding: 'utf8' });

/**
 * By version: the documents whose blocks are one program, and the tests with `quorate/testing`; and what each prints.
 */
const releases: Readonly<Record<string, Readonly<Record<string, RegExp>>>> = {
  '6d5578e': { 'README.md': /^5 bytes\nnobody was faster: true$/m },
  '87e2d17': {
    'README.md': /^nobody was faster: true$/m,
    'docs/client.md': /^written under the lock: true$/,
    'docs/from-jetstream.md': /^get: red\nunchanged: true\nstill the owner: true\nwatch: put blue$/,
    'docs/history.md': /path: '.replicas', before: '3', after: '30'/,
    'test/examples/campaigner.test.ts': / pass 1$/m,
    'test/examples/settings.test.ts': / pass 1$/m,
  },
  '9a41aaf1': {
    'README.md': /^only one process runs this at a time$/m,
    'docs/client.md': /^NotFound false$/m,
    'docs/locks.md': /^10.0.0.1:81\ntrue$/m,
    'docs/recipes.md': /^70 30$/m,
    'docs/client-in-production.md': /^\[ 'grocer' \]$/m,
    'docs/history.md': /path: '.replicas', before: '3', after: '30'/,
    'test/examples/campaigner.test.ts': / pass 1$/m,
    'test/examples/settings.test.ts': / pass 1$/m,
  },
};

/** `settings.test.ts` stores an invalid value on purpose, and gives no handler for what its validator throws. */
const VALIDATOR_REPORT = /^quorate: the validator of examples\/configuration failed: .*workers is -1.*\n( +at .*\n)*/;

const examplesOf = (commit: string): readonly string[] =>
  git('ls-tree', '--name-only', commit, 'examples/').match(/^.*\.ts$/gm) ?? [];

function sourcesOf(commit: string): readonly (readonly [path: string, source: string])[] {
  return [
    [`${commit}/client/index.ts`, "export * from 'quorate';"],
    [`${commit}/deploy/testing/index.ts`, "export * from 'quorate/testing';"],
    ...[...examplesOf(commit), ...Object.keys(releases[commit] ?? {})].map((path) => {
      const text = git('show', `${commit}:${path}`);
      const source = path.endsWith('.md') ? blocks(text, 'ts').join('\n') : text;
      return [`${commit}/${path.replace(/\.md$/, '.ts')}`, source] as const;
    }),
  ];
}

describe('the released programs', { skip: releasedIsMissing, concurrency: true }, () => {
  let folder: string;
  before(() => void (folder = compile('released', new Map(Object.keys(releases).flatMap(sourcesOf)))));

  for (const [commit, programs] of Object.entries(releases)) {
    test(commit, async (t) => {
      const built = (path: string): string => join(folder, commit, path.replace(/\.\w+$/, '.js'));
      const cluster = await withCluster({ nodes: 1, clusterName: 'quorate' }, t);
      for (const [path, prints] of Object.entries(programs)) {
        const report = path.endsWith('settings.test.ts') ? VALIDATOR_REPORT : undefined;
        assert.match((await run(built(path), cluster.servers[0] ?? '', report)).join('\n'), prints, path);
      }

      const expected = git('show', `${commit}:test/examples/examples.test.ts`);
      const runExample = async (path: string): Promise<void> => {
        const runsForEver = /election|schedule/.test(path);
        const program = startProgram(cluster, built(path), ...(runsForEver ? ['a'] : []));
        if (runsForEver) await program.prints(/^a leads$/).then(() => program.child.kill('SIGTERM'));
        assert.equal(await program.ended, 0, path);
        // The lines of the others depend on timing.
        if (!/keys|lease|lock|configuration|liveness/.test(path)) return;
        assert.notDeepEqual(program.lines, [], path);
        for (const line of program.lines) assert.ok(expected.includes(line), `${path} prints ${line}`);
      };
      const [first = '', ...others] = examplesOf(commit).filter((path) => /\/\d\d-/.test(path));
      // The first one compacts, which would disturb the others.
      await runExample(first);
      // Three at a time: the examples have leases of 2 s, which a crowded machine would let expire.
      while (others.length > 0) await Promise.all(others.splice(0, 3).map(runExample));
    });
  }
});
