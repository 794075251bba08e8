/** Examines a cluster through a NATS server that reaches it, and finds the known servers that do not. */
import { hostAndPort, isAddress } from '../transport/nats/server-urls.js';
import type { ClientLink } from '../transport/ports/link.js';
import { clusterSubject } from '../transport/subjects.js';
import { probeService } from '../transport/wire/probe.js';
import { pause, within } from '../server/process/clock.js';
import { examine, type ExamineOptions } from './examine.js';
import { portState } from './local-node.js';
import type { Examination } from './rules/examination.js';

/** Each costs a login. */
const OTHERS_MAX = 8;
/** While the cluster serves, servers that are slow or unreachable get this much more time. */
const OTHERS_WITHIN_MS = 300;
/** Longer than news of a subscription takes from one server to the next. */
const BETWEEN_PROBES_MS = 100;

export async function examineAcrossServers(link: ClientLink, options: ExamineOptions): Promise<Examination> {
  const [examination, dead_servers] = await Promise.all([examineAtBest(link, options), deadAmong(options.servers)]);
  return { ...examination, dead_servers };
}

/** A silent server may only be far away. The members wait longer for theirs. */
async function deadAmong(list: string): Promise<readonly string[]> {
  const servers = list.split(',').filter(isAddress);
  if (servers.length < 2) return [];
  const states = await Promise.all(servers.map((server) => portState(hostAndPort(server))));
  return servers.filter((_, at) => states[at] === 'closed' || states[at] === 'unresolved');
}

async function examineAtBest(link: ClientLink, options: ExamineOptions): Promise<Examination> {
  const subject = clusterSubject(options.root ?? options.cluster, 'maintenance.status');
  const others = visitOthers(link);
  try {
    const atFirst = probeService(link, subject);
    const first = await examine(link, options);
    await (first.has_read ? within(OTHERS_WITHIN_MS, others.done) : others.done);
    if (others.links.length === 0) return first;
    const { served, cutOff } = await compare([link, ...others.links], subject);
    const [better] = served;
    const wasCutOff = !first.has_read && (cutOff.includes(link) || (await atFirst) === 'unserved');
    const isServerAtFault = wasCutOff || first.no_connection !== null;
    const examination = isServerAtFault && better !== undefined ? await examine(better, options) : first;
    return { ...examination, cut_off_servers: [...new Set(cutOff.map(({ server = '' }) => server))].sort() };
  } finally {
    await others.close();
  }
}

function visitOthers(link: ClientLink) {
  const links: ClientLink[] = [];
  const visited = new Set<string>();
  let isClosed = false;
  const visitAll = async (): Promise<void> => {
    // A server that refuses the login counts as visited. If the count stays behind, no server is left.
    for (let count = 0; count === visited.size && count < OTHERS_MAX && !isClosed; count++) {
      const other = await link.visit?.(visited).catch(() => undefined);
      if (isClosed) await other?.close();
      else if (other !== undefined) links.push(other);
    }
  };
  const close = async (): Promise<void> => {
    isClosed = true;
    await Promise.all(links.map((other) => other.close()));
  };
  return { links, done: visitAll(), close };
}

/** A difference counts only if it is seen twice, because an election may begin or end between two probes. */
async function compare(links: readonly ClientLink[], subject: string) {
  const probeAll = () => Promise.all(links.map((link) => probeService(link, subject)));
  const before = await probeAll();
  const differs = before.includes('served') && before.includes('unserved');
  const after = differs ? await pause(BETWEEN_PROBES_MS).then(probeAll) : before;
  const always = (outcome: string) => links.filter((_, index) => before[index] === outcome && after[index] === outcome);
  const served = always('served');
  return { served, cutOff: served.length === 0 ? [] : always('unserved') };
}
