/** Collects the facts for the doctor's rules from NATS and every reachable member. Needs no leader or quorum. */
import type { Clock } from '../common/base/clock.js';
import type { Examination } from './rules/examination.js';
import { readAddress } from '../transport/nats/server-urls.js';
import type { ClientLink } from '../transport/ports/link.js';
import { clusterSubject } from '../transport/subjects.js';
import { isLimitedToOneResponse } from '../transport/wire/probe.js';
import { discoverReplicas } from '../transport/wire/replica-status.js';
import { realClock, within } from '../server/system/clock.js';
import { localNode } from './local-node.js';
import { Questions } from './questions.js';
import { Survey, type SurveyOptions } from './survey.js';

export interface ExamineOptions extends SurveyOptions {
  /** The NATS addresses without secrets, with commas between them. */
  readonly servers: string;
  /** How long to wait for members that do not respond. */
  readonly timeout_ms?: number | undefined;
  /** The timeout of a second examination, which runs if the first is unfinished. Undefined: no second examination. */
  readonly busy_ms?: number | undefined;
  /** Also tries the clients' subjects. NATS logs refusals, so this is not for repeated use. */
  readonly probes?: boolean;
}

const PROBED = [
  { endpoint: 'batch', is_write: true, is_needed: true },
  { endpoint: 'kv.put', is_write: true, is_needed: false },
  { endpoint: 'lease.keepalive', is_write: true, is_needed: false },
  { endpoint: 'batch.read', is_write: false, is_needed: true },
  { endpoint: 'watch.create', is_write: false, is_needed: true },
] as const;

const EXAMINATION_MS = 1_800;
/** The share of the timeout spent waiting for service discovery, if no member list is available. */
const DISCOVERY_PART = 0.25;
/** The same for replicas, which may be far away. Where there are none, NATS says so at once. */
const REPLICAS_PART = 0.5;

/** Never rejects, and leaves nothing open on the link. */
export async function examine(link: ClientLink, options: ExamineOptions, clock = realClock): Promise<Examination> {
  return (await surveyCluster(link, options, clock)).examination;
}

export interface Surveyed {
  readonly examination: Examination;
  /** Has ended, but can still ask the members to try their logins. */
  readonly survey: Survey;
}

/** Like `examine`, for a caller that has more to ask. */
export async function surveyCluster(link: ClientLink, options: ExamineOptions, clock = realClock): Promise<Surveyed> {
  const survey = new Survey(link, options, clock);
  const examination = await examineOnce(link, survey, options, clock);
  if (!examination.is_unfinished || options.busy_ms === undefined) return { examination, survey };
  return surveyCluster(link, { ...options, timeout_ms: options.busy_ms, busy_ms: undefined }, clock);
}

async function examineOnce(
  link: ClientLink,
  survey: Survey,
  options: ExamineOptions,
  clock: Clock,
): Promise<Examination> {
  const { servers, timeout_ms = EXAMINATION_MS } = options;
  const serverAtStart = serverOf(link, servers);
  // NATS reports denials in order, so the probes' denials arrive before the survey's first response.
  const probing = new Questions(link);
  const probed = (options.probes ? PROBED : []).map(({ endpoint, ...use }) => ({
    subject: clusterSubject(options.root ?? options.cluster, endpoint),
    ...use,
  }));
  for (const { subject } of probed) probing.probe(subject);
  const done = survey.run(timeout_ms * DISCOVERY_PART);
  // A caller that may not ask the replicas can still examine the cluster.
  const asked = discoverReplicas(link, options.cluster, timeout_ms * REPLICAS_PART).catch(() => []);
  await within(timeout_ms, done, clock);
  // If this process was held up, answers may have arrived that it has not read yet.
  await new Promise<void>((resolve) => clock.soon(resolve));
  survey.end();
  probing.end();
  await done;
  const replicas = (await asked) ?? [];
  const found = survey.result();
  const server = serverOf(link, servers) ?? serverAtStart;
  if (server === undefined || (found.answers.length === 0 && !link.connected)) {
    const reason = link.trouble?.message.replace(/^quorate: /, '') ?? 'the connection was lost';
    return unconnected(options, { is_refused: link.trouble?.reason === 'refused', reason });
  }
  const streams = [...(link.streams ?? [])].sort();
  if (found.answers.length === 0 && survey.isNatsSilent) {
    link.suspect?.();
    return unconnected(options, { is_refused: false, reason: 'connected, but no answer from the server' });
  }
  const probes = probed.map((probe) => ({ ...probe, is_denied: probing.denied.has(probe.subject) }));
  const one_response_subjects = found.has_read
    ? await within(timeout_ms, oneResponseSubjects(link, probes), clock)
    : [];
  return { ...unconnected(options, null), ...server, streams, probes, one_response_subjects, replicas, ...found };
}

/** Undefined while the link is down, because nothing is known of its server then. */
function serverOf(link: ClientLink, servers: string) {
  if (!link.connected) return undefined;
  return {
    nats: {
      is_clustered: link.isClustered === true,
      is_local: servers.split(',').every((server) => readAddress(server.trim())?.isLocal === true),
      is_open: link.isOpenToAll === true || link.isAnonymous === true,
    },
    nats_versions: [versionAt(link)],
    server_without_routes: link.routes === 'none' ? link.server : undefined,
    server_with_unknown_routes: link.routes === 'unknown' ? link.server : undefined,
  } satisfies Partial<Examination>;
}

export const versionAt = ({ server = '', serverVersion = '' }: ClientLink) => ({ server, version: serverVersion });

/** The needed subjects on which NATS delivers only the first response. */
async function oneResponseSubjects(
  link: ClientLink,
  probes: NonNullable<Examination['probes']>,
): Promise<readonly string[]> {
  const subjects = probes.filter((each) => each.is_needed && !each.is_denied).map(({ subject }) => subject);
  const isLimited = await Promise.all(subjects.map((subject) => isLimitedToOneResponse(link, subject)));
  return subjects.filter((_, at) => isLimited[at]);
}

/** Adds what a data directory shows of its node, if one is given. */
export async function withLocalNode(examination: Examination, directory = ''): Promise<Examination> {
  if (directory === '') return examination;
  const answered = examination.answers.map(({ status }) => status.name);
  return { ...examination, local: await localNode(directory, examination.cluster_name, answered) };
}

/** The examination of a caller that has no connection to NATS. */
export const unconnected = (
  { cluster, servers }: ExamineOptions,
  no_connection: Examination['no_connection'],
): Examination => ({
  cluster_name: cluster,
  servers,
  no_connection,
  nats: { is_clustered: false, is_local: false, is_open: false },
  denied: [],
  other_clusters: [],
  member_list: [],
  answers: [],
  unresponsive: [],
  disconnected: [],
  has_silent_subscribers: false,
  has_waiting_nodes: false,
  has_read: false,
  is_report_denied: false,
  login_failure: '',
});
