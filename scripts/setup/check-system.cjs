/**
 * `npm start` and `npm test` load this first. It is written for every Node.js, because an old one cannot even parse
 * the other scripts.
 */
const [major, minor] = process.versions.node.split('.').map(Number);

function refuse(reason) {
  process.stderr.write(`quorate: ${reason}\n`);
  process.exit(1);
}

if (process.platform === 'win32') {
  refuse('the server does not run on Windows: clone and run it in WSL 2 (https://learn.microsoft.com/windows/wsl).');
}
if (major < 20 || (major === 20 && minor < 19)) {
  refuse(`Node.js ${process.versions.node} is too old: install 20.19, or 22.12 or newer (https://nodejs.org).`);
}
