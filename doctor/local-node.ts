/** Looks at the node of a data directory on this machine, without its help. */
import { existsSync } from 'node:fs';
import { readFile, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { LocalNode } from './rules/examination.js';
import { parseIdentity, PATH } from '../store/identity-format.js';
import { listenAddressOf, portState } from '../server/listening/listen.js';
import { filesIn, readJson } from '../server/own-nats/files.js';
import { ageOf, isRunningIn, NO_RUN, readLastRun, withAges } from '../server/serve/last-run.js';

/** Undefined unless a node of this cluster has used the directory. The peers that have `answered` are not dialled. */
export async function localNode(
  directory: string,
  cluster: string,
  answered: readonly string[],
): Promise<LocalNode | undefined> {
  const identity = await readFile(join(directory, PATH))
    .then(parseIdentity)
    .catch(() => undefined);
  const run = readLastRun(directory) ?? NO_RUN;
  const { name, cluster_name } = identity ?? run;
  if (cluster_name !== cluster) return undefined;
  const is_running = await isRunningIn(directory);
  const space = await statfs(directory).catch(() => undefined);
  const peers = peersOf(directory).filter((peer) => !answered.includes(peer.name));
  return {
    name,
    is_running,
    has_own_nats: run.servers === '' && existsSync(filesIn(directory).client),
    is_member: identity?.cluster != null,
    start_ages_ms: run.starts.map(ageOf),
    end: run.ended_ms === 0 ? null : { age_ms: ageOf(run.ended_ms), exit_code: run.exit_code, error: run.error },
    was_killed: !is_running && run.ended_ms < (run.starts.at(-1) ?? 0),
    warnings: withAges(run.warnings),
    disk_free_bytes: space === undefined ? null : space.bavail * space.bsize,
    peers: await Promise.all(
      peers.map(async (peer) => ({ ...peer, port: await portState(listenAddressOf(peer.url)) })),
    ),
  };
}

/** The peer URLs that its own NATS server dials. */
const peersOf = (directory: string) =>
  Object.entries(readJson(filesIn(directory).routes) ?? {}).flatMap(([name, urls]) =>
    (Array.isArray(urls) ? urls.map(String) : []).filter((url) => URL.canParse(url)).map((url) => ({ name, url })),
  );
