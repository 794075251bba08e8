/** The cases against client, wire, client API and store in this process, without raft between them. */
import { allGroups } from './cases/all.js';
import { watches } from './cases/watches.js';
import { startStoreNode } from './store-node.js';
import { runConformance } from './suite.js';

// Watches are served by an actor, which this driver does not have.
const groups = allGroups.filter((group) => group !== watches);

runConformance('conformance of the store behind the client API', startStoreNode, groups);
