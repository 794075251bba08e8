/** Examines a cluster through a NATS server that reaches it, and finds the known servers that do not. */
import { portState } from '../server/listening/listen.js';
import { isLoginRejected } from '../transport/nats/errors.js';
import { hostAndPort, isAddress } from '../transport/nats/server-urls.js';
import { type ClientLink, LinkError } from '../transport/ports/link.js';
import { clusterSubject, memberSubject, nobodySubject } from '../transport/subjects.js';
import { probeService } from '../transport/wire/probe.js';
import { pause, within } from '../server/system/clock.js';
import { type ExamineOptions, surveyCluster, type Surveyed, versionAt } from './examine.js';
import { failedFor, Questions } from './questions.js';
import { findCongestedRoutes } from './route-test.js';
import type { CongestedRoute, Examination } from './rules/examination.js';

/** The most other servers to visit. Each visit costs a login. */
const OTHERS_MAX = 8;
/** While the cluster serves, or at a second visit, a slow or unreachable server gets this long for a login. */
const VISIT_MS = 600;
const PONG_MS = 300;
/** The routes are tested only if the examination takes longer. */
const SLOW_MS = 300;
const PROBE_MS = 1_000;
/** Longer than a subscription takes to propagate from one server to the next. */
const BETWEEN_PROBES_MS = 100;

export async function examineAcrossServers(link: ClientLink, options: ExamineOptions): Promise<Examination> {
  const [examination, dead_servers] = await Promise.all([examineSteadily(link, options), deadAmong(options.servers)]);
  return { ...examination, dead_servers };
}

/** A silent server does not count as dead: it may only be far away, and the members wait longer than this check. */
async function deadAmong(list: string): Promise<readonly string[]> {
  const servers = list.split(',').filter(isAddress);
  if (servers.length < 2) return [];
  const states = await Promise.all(servers.map((server) => portState(hostAndPort(server))));
  return servers.filter((_, at) => states[at] === 'closed' || states[at] === 'unresolved');
}

/** The comparisons miss a server that fails after them. So this begins once more if there is a way around it. */
async function examineSteadily(link: ClientLink, options: ExamineOptions): Promise<Examination> {
  const anyMember = clusterSubject(options.root ?? options.cluster, 'maintenance.status');
  const { server, isClustered } = link;
  const atFirst = probeService(link, anyMember);
  const first = await examineAtBest(link, options, atFirst);
  if (first.has_read || isClustered !== true) return first;

  const wasDisconnected = link.server !== server || (await atFirst) === 'failed';
  const mayHaveFailed = wasDisconnected || (await atFirst) === 'served';
  if (!mayHaveFailed || !(await hasNewWayToMember(link, anyMember, wasDisconnected))) return first;

  // Silent members would otherwise get the time of busy ones twice.
  const brief = { ...options, busy_ms: undefined };
  const second = await examineAtBest(link, brief, probeService(link, anyMember));
  return second.has_read ? second : first;
}

/** A new way leads over the link's new connection, or through another server if the link itself has none left. */
async function hasNewWayToMember(link: ClientLink, subject: string, wasDisconnected: boolean): Promise<boolean> {
  const outcome = await probeService(link, subject);
  if (outcome === 'served') return wasDisconnected;
  // A healthy server is silent too, if it passes the probe to a member at the server that has failed.
  if (outcome === 'silent' && wasDisconnected) return true;
  for await (const other of visitOthers(link, Promise.resolve(true), [])) {
    if ((await probeService(other, subject)) === 'served') return true;
  }
  return false;
}

/** Compares the first server with each other one in turn. `atFirst`: whether it reaches a member at the start. */
async function examineAtBest(
  link: ClientLink,
  options: ExamineOptions,
  atFirst: ReturnType<typeof probeService>,
): Promise<Examination> {
  const root = options.root ?? options.cluster;
  const surveying = surveyCluster(link, options);
  const examining = surveying.then(({ examination }) => examination);
  const isSlow = (await within(SLOW_MS, examining)) === undefined;
  const isServerAtFault = async (isMissed: boolean): Promise<boolean> => {
    const { has_read, no_connection } = await examining;
    return no_connection !== null || (!has_read && (isMissed || (await atFirst) === 'unserved'));
  };
  const rejecting: string[] = [];
  const nats_versions = [versionAt(link)];
  const congested_routes: CongestedRoute[] = [];
  const comparisons: Comparison[] = [];
  let better: Examination | undefined;
  let nextBest: Examination | undefined;
  const hasRead = examining.then(({ has_read }) => has_read);
  for await (const other of visitOthers(link, hasRead, rejecting)) {
    const links = [link, other];
    const testing = isSlow ? findCongestedRoutes(links, options.cluster, root) : [];
    const { served, missed } = await compare(links, root);
    const routes = await testing;
    const cutOff = missed.filter(({ server }) => !routes.some(({ from }) => from === server));
    nats_versions.push(versionAt(other));
    congested_routes.push(...routes);
    comparisons.push({ served, missed: cutOff });
    const mayBeBetter = better === undefined && served[0] === other;
    if (mayBeBetter && (await isServerAtFault(cutOff.includes(link))))
      better = await withLogins(surveyCluster(other, options));
    // A slow server may miss its probe. It has accepted a login, so it is still better than a silent server.
    const mayBeNextBest = (better ?? nextBest) === undefined && served.length === 0 && missed.length === 0;
    if (mayBeNextBest && (await examining).no_connection !== null)
      nextBest = await withLogins(surveyCluster(other, options));
  }
  const isServedNow = better === undefined && comparisons.at(-1)?.served[0] === link;
  if (isServedNow && (await isServerAtFault(false))) better = await withLogins(surveyCluster(link, options));
  const examination = {
    ...(better ?? nextBest ?? (await withLogins(surveying))),
    rejecting_servers: rejecting.sort(),
    nats_versions,
  };
  if (comparisons.length === 0) return examination;
  return { ...examination, cut_off_servers: cutOffIn(comparisons, link), congested_routes };
}

/** The members' logins count against the account's limit too, so they do not run beside the visits of other servers. */
async function withLogins(surveying: Promise<Surveyed>): Promise<Examination> {
  const { examination, survey } = await surveying;
  return { ...examination, logins: examination.has_read ? await survey.tryLogins() : [] };
}

/** Logs in at one other server at a time: logins at several could exceed the account's limit of connections. */
async function* visitOthers(link: ClientLink, isHurried: Promise<boolean>, rejecting: string[]) {
  const visited = new Set<string>();
  const noteRejection = (error: unknown): null => {
    if (isLoginRejected(error)) rejecting.push(...[...visited].slice(-1));
    return null;
  };
  // A server that rejects the login counts as visited. If `visited` did not grow, no server is left.
  for (let count = 0; link.visit !== undefined && count === visited.size && count < OTHERS_MAX; count++) {
    const visiting = link.visit(visited).catch(noteRejection);
    const inTime = isHurried.then((hurries) => (hurries ? within(VISIT_MS, visiting) : visiting));
    const other = await Promise.race([visiting, inTime]);
    if (other === undefined) {
      void visiting.then((late) => late?.close());
      return;
    }
    if (other === null) continue;
    try {
      yield other;
    } finally {
      await other.close();
    }
  }
}

/** The links that reach the cluster, and those that do not. */
interface Comparison {
  readonly served: readonly ClientLink[];
  readonly missed: readonly ClientLink[];
}

/**
 * A server is cut off if it misses the cluster that another server reaches. If both servers of a comparison miss the
 * cluster, it may have been down at that moment. That counts only if `first` is proven cut off.
 */
export function cutOffIn(comparisons: readonly Comparison[], first: ClientLink): readonly string[] {
  if (comparisons.every(({ served }) => served.length === 0)) return [];
  const proven = comparisons.flatMap(({ served, missed }) =>
    served.length > 0 || !missed.includes(first) ? missed : [],
  );
  const links = proven.includes(first) ? comparisons.flatMap(({ missed }) => missed) : proven;
  return [...new Set(links.map(({ server = '' }) => server))].sort();
}

/** A difference counts only if it is seen twice, because an election may begin or end between two probes. */
async function compare(links: readonly ClientLink[], root: string): Promise<Comparison> {
  const probeAll = (subject: string) => Promise.all(links.map((link) => probeAt(link, root, subject)));
  const anyMember = clusterSubject(root, 'maintenance.status');
  const before = await probeAll(anyMember);
  const member = before.find((probe) => probe.outcome === 'served' && probe.member)?.member;
  const isSilent = before.some(({ outcome }) => outcome === 'silent');
  const differs = before.some(isMissed) && !before.every(isMissed);
  // A paused member is silent too, so silence is checked with a member that has responded.
  const subject = isSilent && member ? memberSubject(root, member, 'maintenance.status') : anyMember;
  const after = differs ? await pause(BETWEEN_PROBES_MS).then(() => probeAll(subject)) : before;
  const always = (holds: (probe: Probe | undefined) => boolean) =>
    links.filter((_, index) => holds(before[index]) && holds(after[index]));
  return { served: always((probe) => probe?.outcome === 'served'), missed: always(isMissed) };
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
    const subscriber = await within(PONG_MS, questions.findSubscriber(nobodySubject(root)));
    return { outcome: subscriber === 'subscribed' ? 'silent' : 'unknown' };
  } finally {
    questions.end();
  }
}
