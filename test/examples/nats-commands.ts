/** Runs the documents' `nats` commands with nats.js, and prints what that program prints on its standard output. */
import assert from 'node:assert/strict';
import { connect, type NatsConnection, RequestStrategy, type ServiceInfo } from 'nats';

const WAIT_MS = 20_000;

/** `rows` is the number of services that `nats micro ls` waits for. */
export async function runNats(servers: readonly string[], command: string, rows: number): Promise<string> {
  const nats = await connect({ servers: [...servers] });
  try {
    const listing = /^nats micro ls ?(\S*)$/.exec(command);
    if (listing !== null) return await listServices(nats, listing[1] ?? '', rows);
    const request = /^nats req (\S+) '(.*)'(?: --replies (\d+))?$/.exec(command);
    assert.ok(request !== null, `no such command: ${command}`);
    const [, subject = '', body = '', replies = '1'] = request;
    const answers = [];
    for await (const answer of await nats.requestMany(subject, body, awaiting(Infinity))) {
      // A busy member may send a heartbeat first.
      if (!answer.string().includes('"heartbeat"')) answers.push(answer.string());
      if (answers.length === Number(replies)) break;
    }
    return answers.join('\n');
  } finally {
    await nats.close();
  }
}

const awaiting = (maxMessages: number) => ({ strategy: RequestStrategy.Count, maxMessages, maxWait: WAIT_MS });

/** Without the frame. As in `nats`, a name or version is left out if the row above has the same. */
async function listServices(nats: NatsConnection, service: string, count: number): Promise<string> {
  const found: ServiceInfo[] = [];
  for await (const info of await nats.services.client(awaiting(count)).info(service)) found.push(info);
  const rows = found
    .sort((a, b) => a.id.localeCompare(b.id))
    .map(({ name, version, id, description }, at) => {
      const above = found[at - 1];
      return [name === above?.name ? '' : name, version === above?.version ? '' : version, id, description];
    });
  return [['Name', 'Version', 'ID', 'Description'], ...rows].map((cells) => `│ ${cells.join(' │ ')} │`).join('\n');
}
