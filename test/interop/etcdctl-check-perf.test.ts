/** `etcdctl check perf` at Quorate. Its smallest load takes a minute, so it has a file that runs beside the others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePorts } from '../../server/process/free-ports.js';
import { withCluster } from '../process/support/with-cluster.js';
import { whatIsMissing } from './etcd-process.js';
import { beginEtcdctl } from './running-etcdctl.js';

/** Speed is not judged here, so one node is enough; no write may fail. */
test('etcdctl check perf ends without an error', { skip: whatIsMissing() }, async (t) => {
  const [port] = await freePorts(1);
  await withCluster({ nodes: 1, flags: { 'listen-client-urls': `http://127.0.0.1:${port}` } }, t);
  const check = beginEtcdctl(`127.0.0.1:${port}`, 'check', 'perf', '--load=s');
  await check.ended;
  const output = check.lines.join('\n');
  assert.match(output, /Throughput (is|too low:) \d+ writes\/s/);
  assert.doesNotMatch(output, /error/i);
});
