/** A worker thread that floods a blocked thread's connection, and signals when the NATS server has dropped it. */
import { connect, JSONCodec } from 'nats';
import { workerData } from 'node:worker_threads';

export interface Flood {
  readonly url: string;
  readonly subject: string;
  /** The name of the connection. */
  readonly reader: string;
  /** Becomes 1 once the server has ended it. */
  readonly done: Int32Array;
}

const { url, subject, reader, done } = workerData as Flood;
const nats = await connect({ servers: url });
const codec = JSONCodec<{ readonly data: { readonly connections: readonly { readonly name?: string }[] } }>();
const isThere = async (): Promise<boolean> => {
  const { data } = codec.decode((await nats.request('$SYS.REQ.ACCOUNT.PING.CONNZ', '{}', { timeout: 30_000 })).data);
  return data.connections.some(({ name }) => name === reader);
};
for (let n = 0; n < 40; n++) nats.publish(subject, new Uint8Array(500_000));
while (await isThere());
Atomics.store(done, 0, 1);
Atomics.notify(done, 0);
await nats.close();
