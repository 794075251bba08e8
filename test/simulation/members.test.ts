/** The simulated membership tests. They share a process: each alone would spend seconds on compiling the same code. */
import './members/changes.suite.js';
import './members/kills.suite.js';
import './members/random.suite.js';
