/** One server of http2.ts. Like a gRPC server, it answers with headers, a body and trailers. */
import { createServer, type ServerHttp2Stream } from 'node:http2';
import { BODY, createSmallServer, listen } from '../../transport/http2/small-server.js';

const createNodeServer = () =>
  createServer().on('stream', (stream: ServerHttp2Stream) => {
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    stream.resume().on('end', () => {
      stream.respond({ ':status': 200 }, { waitForTrailers: true });
      stream.end(BODY);
    });
  });

process.on('disconnect', () => process.exit());
process.send?.(await listen(process.argv[2] === 'ours' ? createSmallServer() : createNodeServer()));
