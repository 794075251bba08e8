/** The simulations of whole nodes. They share a process: each alone would spend seconds on compiling the same code. */
import './engine/small-limits.js';
import './unflushed-reads.suite.js';
import './failover.suite.js';
import './past-failures.suite.js';
import './rewind.suite.js';
import './force-crashes.suite.js';
import './variants/listed-variants.suite.js';
import './rare-paths.suite.js';
import './members/random.suite.js';
import './members/changes.suite.js';
import './members/kills.suite.js';
