/** Writes the keys that views follow and `undo` puts back: single puts, large revisions and deleted ranges. */
import { op } from '../../../../client/index.js';
import { DOCUMENTS } from '../record.js';
import type { Round } from '../round.js';
import { keepWorking, recordedPut } from './repeat.js';

/** More keys together than `undo` writes in one transaction. */
const FOLDERS = 10;
const FILES = 30;

export async function writeDocuments(round: Round): Promise<void> {
  const { deployment, chance } = round;
  const client = await deployment.connect('app');
  const drawValue = (): string => chance.bytes(chance.below(8, 200)).toHex();
  await keepWorking(round, 'a write of documents', 25, () => {
    const folder = `${DOCUMENTS}${chance.below(0, FOLDERS)}/`;
    if (chance.happens(0.02)) return client.kv.delete(folder, { prefix: true });
    if (chance.happens(0.95)) return recordedPut(round, client, folder + chance.below(0, FILES), drawValue());
    const puts = Array.from({ length: FILES }, (_, file) => op.put(folder + file, drawValue()));
    return client.kv
      .txn()
      .then(...puts)
      .commit();
  });
  await deployment.disconnect(client);
}
