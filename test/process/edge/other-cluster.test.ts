/** While a replica is cut off, its cluster is replaced. The replica keeps its copy. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { test } from 'node:test';
import { program } from '../../../cli/up/node-process.js';
import { startSites } from './sites.js';

const copy = (from: string, to: string): void =>
  cpSync(from, to, { recursive: true, filter: (path) => !basename(path).startsWith('lock.') });

/** Each makes the member's data directory anew. After `puts`, another cluster is ahead of the replica. */
const replacements: Record<string, { puts: number; make(directory: string): unknown }> = {
  'a new empty cluster': { puts: 20, make: () => undefined },
  'a restored cluster': {
    puts: 1,
    make: (directory) => {
      const flags = ['--name=n1', '--cluster-name=test', `--data-dir=${directory}`];
      execFileSync(process.execPath, [program, 'restore', `${directory}.db`, ...flags]);
    },
  },
  'its own cluster on an older disk': { puts: 1, make: (directory) => copy(`${directory}.old`, directory) },
};

for (const [name, replacement] of Object.entries(replacements)) {
  test(`it does not follow ${name}`, async (t) => {
    const sites = await startSites({ nodes: 1 });
    t.after(sites.stop);
    const { cluster, link } = sites;
    const directory = cluster.dataDirectory('n1');
    const write = async (value: string, times: number): Promise<void> => {
      const { kv } = await sites.connect();
      for (let turn = 0; turn < times; turn++) await kv.put('key', value);
    };
    await writeFile(`${directory}.db`, await (await sites.connect()).maintenance.snapshot());
    await cluster.kill('n1', 'SIGSTOP');
    copy(directory, `${directory}.old`);
    await cluster.kill('n1', 'SIGCONT');
    await write('kept', 10);
    const replica = await sites.replica('shop');
    await replica.start();

    link.cut();
    await cluster.kill('n1');
    rmSync(directory, { recursive: true });
    replacement.make(directory);
    await cluster.start('n1');
    await write('foreign', replacement.puts);
    link.mend();
    const assertHalted = async (): Promise<void> => {
      await replica.logged(/halted/);
      assert.equal(await replica.get('key', { serializable: true }), 'kept');
      await assert.rejects(replica.get('key'), /no leader/);
      await assert.rejects(replica.put('key', 'refused'), /no leader/);
    };
    await assertHalted();
    // Now the revision no longer shows that the cluster went back.
    await write('foreign', 20);
    await replica.kill('SIGTERM');
    await replica.start();
    await assertHalted();
  });
}
