/** One endpoint of 05-discovery.ts, in a process of its own. It is registered until that program disconnects it. */
import { once } from 'node:events';
import { createServiceRegistry } from '../client/index.js';
import { connectToCluster } from './connecting.js';

const [service = '', id = '', address = ''] = process.argv.slice(2);
const disconnected = once(process, 'disconnect');
await using client = await connectToCluster();

const registration = await createServiceRegistry(client, service).register({ id, address }, { ttlMs: 2_000 });
process.send?.('registered');
await disconnected;
await registration.deregister();
