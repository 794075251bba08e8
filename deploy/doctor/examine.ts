/** Asks NATS and every member that can be found for what the doctor's rules need. It takes no leader or quorum. */
import type { Examination } from '../../machines/doctor/examination.js';
import { readAddress } from '../../transport/nats/server-urls.js';
import type { ClientLink } from '../../transport/ports/link.js';
import { realClock, within } from '../clock.js';
import { Survey, type SurveyOptions } from './survey.js';

export interface ExamineOptions extends SurveyOptions {
  /** The NATS addresses without secrets, with commas between them. */
  readonly servers: string;
  /** How long it waits for members that do not answer. */
  readonly timeout_ms?: number | undefined;
}

const EXAMINATION_MS = 1_800;
/** The share of the time for which service discovery is awaited if no member list says who there is. */
const DISCOVERY_PART = 0.25;

/** Never rejects, and leaves nothing open on the link. */
export async function examine(link: ClientLink, options: ExamineOptions): Promise<Examination> {
  const { servers, timeout_ms = EXAMINATION_MS } = options;
  const survey = new Survey(link, options);
  const done = survey.run(timeout_ms * DISCOVERY_PART);
  await within(timeout_ms, done);
  // If this process was held up, answers may have arrived that it has not read yet.
  await new Promise<void>((resolve) => realClock.soon(resolve));
  survey.end();
  await done;
  const found = survey.result();
  if (found.answers.length === 0 && !link.connected) {
    const reason = link.trouble?.message.replace(/^quorate: /, '') ?? 'the connection was lost';
    return unconnected(options, { is_refused: link.trouble?.reason === 'refused', reason });
  }
  if (found.answers.length === 0 && survey.isNatsSilent) {
    link.suspect?.();
    return unconnected(options, { is_refused: false, reason: 'the connection is open, but the server is silent' });
  }
  const nats = {
    is_clustered: link.isClustered === true,
    is_local: servers.split(',').every((server) => readAddress(server.trim())?.isLocal === true),
    is_open: link.isOpenToAll === true,
  };
  return { ...unconnected(options, null), nats, ...found };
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
  listed: [],
  answers: [],
  mute: [],
  gone: [],
  has_subscribers: false,
  has_waiting_nodes: false,
  has_read: false,
  is_limited: false,
  login_failure: '',
});
