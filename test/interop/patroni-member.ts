/** A member of a PostgreSQL cluster that Patroni looks after, with files of its own. */
import { execFile, spawn, spawnSync } from 'node:child_process';
import { chmodSync, chownSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { endChild } from '../../server/process/process-control.js';

const run = promisify(execFile);
const password = 'only-in-this-test';
const versions = '/usr/lib/postgresql';

/** Where Debian puts the newest PostgreSQL; undefined: nowhere. */
export const postgres = (existsSync(versions) ? readdirSync(versions) : [])
  .map((version) => join(versions, version, 'bin'))
  .filter((folder) => existsSync(join(folder, 'postgres')))
  .at(-1);

/** PostgreSQL refuses to run as root. */
const idOf = (flag: string): number => Number(spawnSync('id', [flag, 'postgres']).stdout.toString());
const owner = process.getuid?.() === 0 ? { uid: idOf('-u'), gid: idOf('-g') } : {};

export interface PatroniMember {
  /** What a statement answers, unaligned; rejects where this member does not lead and the statement writes. */
  sql(statement: string): Promise<string>;
  /** Whether Patroni has recorded it in the store as the synchronous standby. PostgreSQL says so earlier. */
  isSynchronous(): Promise<boolean>;
  /** Its log so far. */
  output(): string;
  /** Patroni and PostgreSQL at once, without a goodbye. */
  kill(): Promise<void>;
  stop(): Promise<void>;
}

export function startMember(
  name: string,
  directory: string,
  ports: { readonly rest: number; readonly sql: number },
  endpoints: readonly string[],
  login: { readonly username: string; readonly password: string },
): PatroniMember {
  const home = join(directory, name);
  const data = join(home, 'data');
  mkdirSync(home, { mode: 0o700 });
  if (owner.uid !== undefined) chownSync(home, owner.uid, owner.gid);
  const file = join(home, 'patroni.json');
  const sql = `127.0.0.1:${ports.sql}`;
  const rest = `127.0.0.1:${ports.rest}`;
  const settings = {
    scope: 'things',
    name,
    restapi: { listen: rest, connect_address: rest },
    // Without `use_proxies`, Debian's Patroni asks for the member list before it logs in, which B-86 refuses.
    etcd3: { hosts: endpoints, use_proxies: true, ...login },
    bootstrap: {
      dcs: { ttl: 20, loop_wait: 1, retry_timeout: 9, synchronous_mode: true },
      initdb: [{ encoding: 'UTF8' }, { locale: 'C' }],
    },
    postgresql: {
      listen: sql,
      connect_address: sql,
      data_dir: data,
      bin_dir: postgres,
      pgpass: join(home, 'pgpass'),
      parameters: { unix_socket_directories: home, shared_buffers: '16MB', fsync: 'off' },
      pg_hba: ['local all all trust', 'host all all 127.0.0.1/32 md5', 'host replication all 127.0.0.1/32 md5'],
      authentication: {
        superuser: { username: 'postgres', password },
        replication: { username: 'copying', password },
      },
    },
  };
  writeFileSync(file, JSON.stringify(settings));
  chmodSync(file, 0o644);
  const child = spawn('patroni', [file], { ...owner, cwd: home, stdio: ['ignore', 'pipe', 'pipe'] });
  process.prependOnceListener('exit', () => child.kill());
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text: Buffer) => (output += text.toString()));
  return {
    sql: async (statement) => {
      const words = ['-h', '127.0.0.1', '-p', String(ports.sql), '-U', 'postgres', '-Atqc', statement];
      const env = { ...process.env, PGPASSWORD: password, PGCONNECT_TIMEOUT: '2' };
      return (await run('psql', words, { env })).stdout.trim();
    },
    isSynchronous: async () => (await fetch(`http://${rest}/synchronous`)).ok,
    output: () => output,
    kill: async () => {
      const ended = endChild(child, 0);
      const [pid] = readFileSync(join(data, 'postmaster.pid'), 'utf8').split('\n');
      process.kill(Number(pid), 'SIGKILL');
      await ended;
    },
    stop: () => endChild(child, 30_000),
  };
}
