/** Fills the Raft log, so that its segments turn over within minutes, and one that is never removed shows. */
import { compare, op } from '../../../../client/index.js';
import { APPS } from '../record.js';
import type { Round } from '../round.js';
import { keepWorking } from './repeat.js';

const KEY = `${APPS}ballast`;
const VALUE = new Uint8Array(256 * 1024);

/** The transaction is logged with its value, and changes nothing. */
export async function fillLog(round: Round): Promise<void> {
  const client = await round.deployment.connect('app');
  const send = () => client.kv.txn().if(compare.version(KEY).equals(1)).then(op.put(KEY, VALUE)).commit();
  await keepWorking(round, 'a large transaction', 300, send);
  await round.deployment.disconnect(client);
}
