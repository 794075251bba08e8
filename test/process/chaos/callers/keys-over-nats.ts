/** The calls of `keys.ts` with the TypeScript client. */
import type { Client, OpResponse } from '../../../../client/index.js';
import type { Input, ModelKv, Output } from '../../../simulation/checks/model.js';
import { CENTER } from '../deployment.js';
import { modelKv } from '../ledger.js';
import type { Round } from '../round.js';

const CONNECTIONS = 3;
const CALLERS_PER_CONNECTION = 3;

/** Each place gets one of the connections, and the center those that are left. */
export async function callKeysOverNats({ deployment, record, keyCallers, chance, signal }: Round): Promise<void> {
  const places = deployment.places.filter((place) => place !== CENTER);
  while (places.length < CONNECTIONS || !places.includes(CENTER)) places.push(CENTER);
  const clients = await Promise.all(places.map((place) => deployment.connectAt(place)));
  const callers = clients.flatMap((client, index) => {
    const { name: place, library } = places[index] ?? CENTER;
    const confined = client.namespace(record.keys.prefix);
    return Array.from({ length: CALLERS_PER_CONNECTION }, (_, caller) => {
      const name = `${place} ${index}.${caller}`;
      return keyCallers.run(name, (input) => performOverNats(confined, input, library), chance.fork(), signal);
    });
  });
  await Promise.all(callers);
  await Promise.all(clients.map((client) => deployment.disconnect(client)));
}

const kvsIn = (responses: readonly OpResponse[]): readonly ModelKv[] =>
  responses.flatMap((each) => (each.type === 'get' ? each.kvs.map(modelKv) : []));

export async function performOverNats(client: Client, input: Input, { compare, op } = CENTER.library): Promise<Output> {
  const { kv } = client;
  switch (input.type) {
    case 'others':
      throw new Error('what others did is asked by nobody');
    case 'read': {
      const { revision, serializable } = input;
      const all = input.key === null ? { fromKey: true } : {};
      const { header, kvs } = await kv.get(input.key ?? '\0', { revision, serializable, ...all });
      return { type: 'kvs', revision: header.revision, kvs: kvs.map(modelKv) };
    }
    case 'readBoth': {
      const { serializable } = input;
      const gets = input.keys.map((key) => op.get(key, { serializable }));
      const { header, responses } = await kv
        .txn()
        .then(...gets)
        .commit();
      return { type: 'kvs', revision: header.revision, kvs: kvsIn(responses) };
    }
    case 'put':
      return { type: 'done', revision: (await kv.put(input.key, input.value)).header.revision };
    case 'putBoth': {
      const puts = input.keys.map((key) => op.put(key, input.value));
      const { header } = await kv
        .txn()
        .then(...puts)
        .commit();
      return { type: 'done', revision: header.revision };
    }
    case 'delete': {
      const { header, deleted } = await kv.delete(input.key);
      return { type: 'deleted', revision: header.revision, count: deleted };
    }
    case 'swap': {
      const { header, succeeded, responses } = await kv
        .txn()
        .if(compare.modRevision(input.key).equals(input.expected))
        .then(op.put(input.key, input.value))
        .else(op.get(input.key))
        .commit();
      return { type: 'swapped', revision: header.revision, succeeded, kvs: kvsIn(responses) };
    }
    case 'compact':
      return { type: 'done', revision: (await kv.compact(input.revision)).header.revision };
  }
}
