/**
 * `npm start` and `npm test` load this first. It is written for every Node.js, because an old one cannot even parse
 * the other scripts.
 */
if (process.platform === 'win32') {
  process.stderr.write(
    'quorate: the server does not run on Windows: clone and run it in WSL 2 (https://learn.microsoft.com/windows/wsl).\n',
  );
  process.exit(1);
}
require('../../deploy/bin/check-node.js');
