/**
 * Importing this makes Linux look like a Mac to Quorate's code: the platform's name, no /proc, shorter socket paths,
 * and only one loopback address. Packages and Node.js itself see the real machine, so that their binaries load.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { type ListenOptions, Server } from 'node:net';
import os from 'node:os';

const SOCKET_PATH_BYTES_MAX = 103;

/** Whether our code has called the function that asks this. */
function isOurCall(): boolean {
  const frames = (new Error().stack ?? '').split('\n').slice(1);
  const caller = frames.find((frame) => !frame.includes(import.meta.url)) ?? '';
  return !/node_modules|\bnode:/.test(caller);
}

const { platform } = process;
const fakePlatform = (): NodeJS.Platform => (isOurCall() ? 'darwin' : platform);
Object.defineProperty(process, 'platform', { get: fakePlatform });
os.platform = fakePlatform;

const isHidden = (path: unknown): boolean =>
  typeof path === 'string' && /^\/(proc|sys)(\/|$)/.test(path) && isOurCall();

function hideProc(functions: object, names: readonly string[]): void {
  for (const name of names) {
    const real = Reflect.get(functions, name) as (...given: unknown[]) => unknown;
    Reflect.set(functions, name, (path: unknown, ...rest: unknown[]) =>
      real(isHidden(path) ? `/not-on-a-mac${String(path)}` : path, ...rest),
    );
  }
}
hideProc(fs, ['existsSync', 'openSync', 'readdirSync', 'readFileSync', 'readlinkSync', 'statSync', 'writeFileSync']);
hideProc(fs.promises, ['open', 'readdir', 'readFile', 'readlink', 'stat']);

function refusalOf([first, second]: readonly unknown[]): string | undefined {
  const { path = '', host = second } = typeof first === 'string' ? { path: first } : (Object(first) as ListenOptions);
  if (path.startsWith('/proc/')) return 'ENOENT';
  if (Buffer.byteLength(path) > SOCKET_PATH_BYTES_MAX) return 'EINVAL';
  return typeof host === 'string' && /^127\.(?!0\.0\.1$)/.test(host) ? 'EADDRNOTAVAIL' : undefined;
}

const listen = Reflect.get(Server.prototype, 'listen') as (this: Server, ...given: unknown[]) => Server;
Server.prototype.listen = function (this: Server, ...given: unknown[]): Server {
  const code = refusalOf(given);
  if (code === undefined) return listen.apply(this, given);
  process.nextTick(() => this.emit('error', Object.assign(new Error(`listen ${code}`), { code })));
  return this;
};

syncBuiltinESMExports();
