/** Python's etcd3 client, as Debian ships it. */
import { execFile, spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Comparison } from './side-by-side.js';

const run = promisify(execFile);
const program = fileURLToPath(new URL('../../../test/interop/python_topics.py', import.meta.url));
const topic_max_ms = 120_000;

/** Debian's packages are there for Debian's own Python only. */
const python = ['/usr/bin/python3', 'python3'].find((each) => spawnSync(each, ['-c', 'import etcd3']).status === 0);
export const pythonIsMissing = python === undefined && "Python's etcd3 is not installed here (python3-etcd3)";

export const pythonClient: Comparison = {
  topics: ['values', 'transactions', 'leases', 'locks', 'watches', 'cluster'],
  otherLines: [],
  run: async (topic, { endpoints }) => {
    const result = await run(python ?? '', [program, topic, endpoints.join(',')], { timeout: topic_max_ms }).catch(
      (error: unknown) => error as { readonly stdout: string; readonly stderr: string },
    );
    return result.stdout + result.stderr.replace(/^(?=.)/m, 'FAILED: ');
  },
};
