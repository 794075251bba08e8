/** Runs at a site, and forwards a Unix socket to a port there. So a process outside can be a client at that site. */
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';

const [path, host = '', port] = process.argv.slice(2);

createServer((outside) => {
  const inside = connect({ host, port: Number(port), noDelay: true });
  pipeline(outside, inside, outside, () => undefined);
}).listen(path);
