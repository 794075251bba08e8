/** Examines a cluster through a NATS server that reaches it, and finds the known servers that do not. */
import { messageOf } from '../common/base/realms.js';
import { hostAndPort, isAddress } from '../transport/nats/server-urls.js';
import { type ClientLink, LinkError } from '../transport/ports/link.js';
import { clusterSubject, memberSubject, nobodySubject } from '../transport/subjects.js';
import { probeService } from '../transport/wire/probe.js';
import { pause, within } from '../server/process/clock.js';
import { examine, type ExamineOptions, versionAt } from './examine.js';
import { portState } from './local-node.js';
import { failedFor, Questions } from './questions.js';
import { RouteTest } from './route-test.js';
import type { Examination } from './rules/examination.js';

/** The most other servers to visit. Each visit costs a login. */
const OTHERS_MAX = 8;
/** While the cluster serves, servers that are slow or unreachable get this much more time. */
const OTHERS_WITHIN_MS = 300;
/** The routes are tested only if the examination takes longer. */
const SLOW_MS = 300;
const PROBE_MS = 1_000;
/** Longer than a subscription takes to propagate from one server to the next. */
const BETWEEN_PROBES_MS = 100;

export async function examineAcrossServers(link: ClientLink, options: ExamineOptions): Promise<Examination> {
  const [examination, dead_servers] = await Promise.all([examineAtBest(link, options), deadAmong(options.servers)]);
  return { ...examination, dead_servers };
}

/** A silent server does not count as dead: it may only be far away, and the members wait longer than this check. */
async function deadAmong(list: string): Promise<readonly string[]> {
  const servers = list.split(',').filter(isAddress);
  if (servers.length < 2) return [];
  const states = await Promise.all(servers.map((server) => portState(hostAndPort(server))));
  return servers.filter((_, at) => states[at] === 'closed' || states[at] === 'unresolved');
}

async function examineAtBest(link: ClientLink, options: ExamineOptions): Promise<Examination> {
  const root = options.root ?? options.cluster;
  const subject = clusterSubject(root, 'maintenance.status');
  const others = visitOthers(link);
  let routeTest: RouteTest | undefined;
  try {
    const atFirst = probeService(link, subject);
    const examining = examine(link, options);
    if ((await within(SLOW_MS, examining)) === undefined) {
      await within(OTHERS_WITHIN_MS, others.done);
      if (others.links.length > 0) routeTest = new RouteTest([link, ...others.links], options.cluster, root);
    }
    const first = await examining;
    await (first.has_read ? within(OTHERS_WITHIN_MS, others.done) : others.done);
    const links = [link, ...others.links];
    const ofServers = { rejecting_servers: [...others.rejecting].sort(), nats_versions: links.map(versionAt) };
    if (others.links.length === 0) return { ...first, ...ofServers };
    const { served, cutOff: silent } = await compare(links, root);
    const congested_routes = routeTest?.congested ?? [];
    const cutOff = silent.filter(({ server }) => !congested_routes.some(({ from }) => from === server));
    const [better] = served;
    const wasCutOff = !first.has_read && (cutOff.includes(link) || (await atFirst) === 'unserved');
    const isServerAtFault = wasCutOff || first.no_connection !== null;
    const examination = isServerAtFault && better !== undefined ? await examine(better, options) : first;
    const cut_off_servers = [...new Set(cutOff.map(({ server = '' }) => server))].sort();
    return { ...examination, ...ofServers, cut_off_servers, congested_routes };
  } finally {
    routeTest?.end();
    await others.close();
  }
}

function visitOthers(link: ClientLink) {
  const links: ClientLink[] = [];
  const visited = new Set<string>();
  const rejecting: string[] = [];
  const noteRejection = (error: unknown): undefined => {
    if (/authorization violation/i.test(messageOf(error))) rejecting.push(...[...visited].slice(-1));
  };
  let isClosed = false;
  const visitAll = async (): Promise<void> => {
    // A server that rejects the login counts as visited. If `visited` did not grow, no server is left.
    for (let count = 0; count === visited.size && count < OTHERS_MAX && !isClosed; count++) {
      const other = await link.visit?.(visited).catch(noteRejection);
      if (isClosed) await other?.close();
      else if (other !== undefined) links.push(other);
    }
  };
  const close = async (): Promise<void> => {
    isClosed = true;
    await Promise.all(links.map((other) => other.close()));
  };
  return { links, rejecting, done: visitAll(), close };
}

/** A difference counts only if it is seen twice, because an election may begin or end between two probes. */
async function compare(links: readonly ClientLink[], root: string) {
  const probeAll = (subject: string) => Promise.all(links.map((link) => probeAt(link, root, subject)));
  const anyMember = clusterSubject(root, 'maintenance.status');
  const before = await probeAll(anyMember);
  const member = before.find((probe) => probe.outcome === 'served' && probe.member)?.member;
  const isSilent = before.some(({ outcome }) => outcome === 'silent');
  const differs = before.some(({ outcome }) => outcome === 'served') && before.some(isMissed);
  // A paused member is silent too, so silence is checked with a member that has responded.
  const subject = isSilent && member ? memberSubject(root, member, 'maintenance.status') : anyMember;
  const after = differs ? await pause(BETWEEN_PROBES_MS).then(() => probeAll(subject)) : before;
  const always = (holds: (probe: Probe | undefined) => boolean) =>
    links.filter((_, index) => holds(before[index]) && holds(after[index]));
  const served = always((probe) => probe?.outcome === 'served');
  return { served, cutOff: served.length === 0 ? [] : always(isMissed) };
}

interface Probe {
  /** `silent`: the server responds, but a wildcard subscriber keeps it from reporting "no responders". */
  readonly outcome: 'served' | 'unserved' | 'silent' | 'unknown';
  readonly member?: string | undefined;
}

const isMissed = (probe: Probe | undefined): boolean => probe?.outcome === 'unserved' || probe?.outcome === 'silent';

/** Requests a status, because another program's response cannot be mistaken for one. */
async function probeAt(link: ClientLink, root: string, subject: string): Promise<Probe> {
  const questions = new Questions(link);
  try {
    const reply = await within(PROBE_MS, questions.request('maintenance.status', {}, { subject }));
    if (failedFor(reply?.error, 'noResponders')) return { outcome: 'unserved' };
    if (reply?.error instanceof LinkError) return { outcome: 'unknown' };
    if (reply !== undefined) return { outcome: 'served', member: reply.body?.name };
    const subscriber = await within(OTHERS_WITHIN_MS, questions.findSubscriber(nobodySubject(root)));
    return { outcome: subscriber === 'subscribed' ? 'silent' : 'unknown' };
  } finally {
    questions.end();
  }
}
