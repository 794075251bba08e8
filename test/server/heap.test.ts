/** How a process finds its memory limit, and sizes its heap to match. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import v8 from 'node:v8';
import { limitGarbage } from '../../server/memory/memory-pressure.js';
import { memorySizeBytes } from '../../server/memory/memory-size.js';
import { temporaryDirectory } from '../support/directories.js';

const MiB = 1024 * 1024;

function rootWith(files: Record<string, string | number>): string {
  const root = temporaryDirectory();
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), `${content}\n`);
  }
  return root;
}

test('the soft limit of cgroup v1 is ignored, although Node.js reports it', () => {
  const root = rootWith({
    'proc/self/cgroup': '5:cpu:/docker/a\n4:memory:/docker/a\n0::/',
    'sys/fs/cgroup/memory/memory.soft_limit_in_bytes': 128 * MiB,
    'sys/fs/cgroup/memory/memory.limit_in_bytes': 512 * MiB,
  });
  assert.equal(memorySizeBytes(root, 128 * MiB), 512 * MiB);
});

test('the memory limit of a parent cgroup applies', () => {
  const root = rootWith({
    'proc/self/cgroup': '0::/data.slice/quorate.service',
    'sys/fs/cgroup/data.slice/memory.max': 512 * MiB,
    'sys/fs/cgroup/data.slice/quorate.service/memory.max': 'max',
  });
  assert.equal(memorySizeBytes(root, 0), 512 * MiB);
});

test('without cgroup files, the limit is the one that Node.js reports', () => {
  assert.equal(memorySizeBytes(rootWith({}), 512 * MiB), 512 * MiB);
});

const HEAP_URL = new URL('../../server/memory/heap.js', import.meta.url).href;
/** A program on a machine of 64 GiB without cgroups. It reports on an inherited descriptor. */
const PROGRAM = `
  import fs from 'node:fs';
  import os from 'node:os';
  import { syncBuiltinESMExports } from 'node:module';
  const { growHeap, memoryShareBytes } = await import('${HEAP_URL}');
  const { readFileSync } = fs;
  fs.readFileSync = (path, ...rest) => (path === '/proc/self/cgroup' ? '' : readFileSync(path, ...rest));
  os.totalmem = () => 64 * 2 ** 30;
  process.constrainedMemory = () => 0;
  syncBuiltinESMExports();
  growHeap();
  fs.writeSync(3, JSON.stringify([process.pid, process.argv.slice(2), memoryShareBytes() / 2 ** 20]));
`;

function assertShare(NODE_OPTIONS: string, share_mib: number): void {
  const words = ['a b', '', 'ü'];
  const program = join(rootWith({ 'main.mjs': PROGRAM }), 'main.mjs');
  const { pid, output } = spawnSync(process.execPath, [program, ...words], {
    env: { NODE_OPTIONS },
    stdio: ['ignore', 'inherit', 'inherit', 'pipe'],
  });
  assert.deepEqual(JSON.parse(String(output[3])), [pid, words, share_mib]);
}

const skip = process.platform !== 'linux' && 'the heap grows only on Linux';

test('the heap is sized for the machine, and the process keeps its id, arguments and descriptors', { skip }, () => {
  assertShare('--max-semi-space-size=8', (64 * 1024 - 256) / 4);
});

test('a heap size that the user has set is kept', () => assertShare('--max-old-space-size=512', 192));

test('the check for low memory does not crash a process that has run out of descriptors', () => {
  const program = `
    import { openSync } from 'node:fs';
    import { isMemoryScarce } from '${new URL('memory-pressure.js', HEAP_URL).href}';
    try {
      for (;;) openSync('/dev/null');
    } catch {
      isMemoryScarce();
    }
  `;
  const command = 'ulimit -n 128 && exec "$0" --input-type=module --eval "$1"';
  const { status, stderr } = spawnSync('sh', ['-c', command, process.execPath, program]);
  assert.equal(status, 0, String(stderr));
});

test('[safety] shrinking the heap is suspended only once, because V8 aborts if it is stopped midway', (t) => {
  const limits: string[] = [];
  let used_heap_size = 0;
  t.mock.timers.enable({ apis: ['setTimeout'] });
  t.mock.method(process, 'uptime', () => 1);
  t.mock.method(v8, 'getHeapStatistics', () => ({ used_heap_size, external_memory: 0 }));
  t.mock.method(v8, 'setFlagsFromString', (flag: string) =>
    limits.push(...(/gc-count=(\d)/.exec(flag)?.slice(1) ?? [])),
  );
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });

  limitGarbage();
  const limitsAt = (bytes: number): string => {
    used_heap_size = bytes;
    t.mock.timers.tick(1_000);
    return limits.join();
  };
  assert.deepEqual([1e6, 1e9, 1e6, 1e9].map(limitsAt), ['0', '0,2', '0,2', '0,2']);
});
