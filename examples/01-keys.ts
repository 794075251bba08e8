/** Keys and values: put, get, prefix and range, an earlier revision, delete, compaction and the error after it. */
import { QuorateError } from '../client/index.js';
import { connectToCluster, print, text } from './connecting.js';

await using client = await connectToCluster();
const { kv } = client;
await kv.delete('examples/keys/', { prefix: true });

const first = await kv.put('examples/keys/a', 'one');
await kv.put('examples/keys/b', 'two');
await kv.put('examples/keys/c', 'three');
const changed = await kv.put('examples/keys/a', 'ONE', { prevKv: true });
print(`put: a was ${text(changed.prevKv?.value)}`);

const got = await client.text.entry('examples/keys/a');
print(`get: a is ${got?.value}, version ${got?.version}`);

const all = await client.text.list('examples/keys/');
print(`prefix: ${all.entries.map(({ key, value }) => `${key.slice(-1)}=${value}`).join(' ')}`);

const some = await kv.get('examples/keys/a', { rangeEnd: 'examples/keys/c' });
print(`range [a, c): ${some.kvs.map((each) => text(each.key).slice(-1)).join(' ')}`);

const earlier = await client.text.get('examples/keys/a', { revision: first.header.revision });
print(`history: a was ${earlier} when it was first put`);

const { deleted } = await kv.delete('examples/keys/b');
print(`delete: ${deleted} key`);

try {
  await kv.compact(changed.header.revision);
  await kv.get('examples/keys/a', { revision: first.header.revision });
} catch (error) {
  if (!(error instanceof QuorateError)) throw error;
  if (error.code === 'OutOfRange') print(`after the compaction: ${error.message}`);
  else if (error.code === 'PermissionDenied') print('no compaction: it needs the role root');
  else throw error;
}
