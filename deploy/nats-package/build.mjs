/** Builds the NATS server with Go: the release that go.mod names, from sources that must match go.sum. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const here = dirname(fileURLToPath(import.meta.url));
const server = 'github.com/nats-io/nats-server/v2';

/** Node's names of the platforms, and Go's. */
export const platforms = {
  'linux-x64': { GOOS: 'linux', GOARCH: 'amd64' },
  'linux-arm64': { GOOS: 'linux', GOARCH: 'arm64' },
  'darwin-x64': { GOOS: 'darwin', GOARCH: 'amd64' },
  'darwin-arm64': { GOOS: 'darwin', GOARCH: 'arm64' },
};

export const pinFile = join(here, 'go.mod');
const pinned = (pattern) => pattern.exec(readFileSync(pinFile, 'utf8'))[1];
export const natsVersion = () => pinned(/nats-server\/v2 v(\S+)/);

/** Without a platform, for this machine. The program is static, so it also runs with musl. Throws if Go fails. */
export function buildNatsServer(output, platform) {
  go(['build', '-mod=readonly', '-buildvcs=false', '-trimpath', '-ldflags=-s -w', '-o', output, server], platform);
}

/** The server, the modules that it links and Go's library, each with the text of its licences and notices. */
export function linkedModules(platform) {
  const format = '{{with .Module}}{{.Path}}\t{{.Version}}\t{{.Dir}}{{end}}';
  const modules = new Set(go(['list', '-mod=readonly', '-deps', '-f', format, server], platform).split('\n'));
  const [version, goRoot] = go(['env', 'GOVERSION', 'GOROOT']).split('\n');
  const parts = [...modules].sort().map((line) => line.split('\t'));
  // Homebrew and Debian keep Go's licence outside its root.
  const goFolders = [goRoot, dirname(goRoot), `/usr/share/doc/golang-${/\d+\.\d+/.exec(version)}-go`];
  return [...parts, ['stdlib', version, ...goFolders]].map(([name, version, ...folders]) => ({
    name,
    version,
    notice: licenceOf(name, folders),
  }));
}

export const noticesOf = (parts) =>
  parts.map(({ name, version = '', notice }) => `======== ${name} ${version} ========\n\n${notice}`).join('\n');

/** The licence files of the first folder that has some. */
export function licenceOf(name, folders) {
  for (const folder of folders.filter(existsSync)) {
    const files = readdirSync(folder).filter((file) => /^(licen[cs]e|copying|copyright|notice|patents)/i.test(file));
    const texts = files.map((file) => readFileSync(join(folder, file), 'utf8'));
    if (texts.length > 0) return texts.join('\n');
  }
  throw new Error(`${name} has no licence file in ${folders.join(', ')}, and cannot be packed without one`);
}

function go(args, platform) {
  const env = { ...process.env, GOOS: '', GOARCH: '', ...platforms[platform] };
  const { status, stdout, error } = spawnSync('go', args, {
    cwd: here,
    env: { ...env, CGO_ENABLED: '0', GO111MODULE: 'on', GOWORK: 'off' },
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  if (status === 0) return stdout.trim();
  throw new Error(
    `go ${args[0]} failed${error ? ` (${error.message})` : ''}. Building the NATS server needs Go ` +
      `${pinned(/^go (\S+)/m)} or newer (https://go.dev/dl), and network access to download its modules once`,
  );
}
