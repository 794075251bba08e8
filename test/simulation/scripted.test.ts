/** The simulations of restores, forced clusters and users, which `npm test` runs. cluster.test.ts has the others. */
import './engine/small-limits.js';
import './restore.suite.js';
import './force-new-cluster.suite.js';
import './auth.suite.js';
