/** The suites of `quorate/testing` share a process, since loading costs more than most of them. */
import './time.suite.js';
import './faults.suite.js';
import './regranted-lease.suite.js';
import './programs.suite.js';
import './users.suite.js';
import './isolation.suite.js';
