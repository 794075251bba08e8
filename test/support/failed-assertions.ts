/** The runner loads this before each test file, so that an assertion that only logs still fails the file. */
import { allFailures } from '../../common/base/assertions.js';

process.on('exit', () => {
  for (const failure of allFailures()) {
    console.error(failure.stack);
    process.exitCode = 1;
  }
});
