/**
 * A campaigner: start several, each with a name, and stop one after the other. It survives the loss of the whole
 * cluster: when its lease has run out it takes a new one and queues again.
 */
import { startCampaigner } from './campaigner.js';
import { connectToCluster, print, untilStopped } from './connecting.js';

const [name = `campaigner-${process.pid}`] = process.argv.slice(2);
const stopped = untilStopped();
await using client = await connectToCluster();

await startCampaigner(client, name, stopped, print).done;
print(`${name} stops`);
