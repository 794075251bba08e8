/** Connects for `doctor`, and has the cluster examined within the time that is left. Loaded on demand. */
import { accessOf, subjectRootOf } from '../../../client/convert/connect-options.js';
import type { ConnectOptions } from '../../../client/types.js';
import { diagnose, withReleasedFindings } from '../../../doctor/rules/diagnose.js';
import type { Diagnosis, Examination } from '../../../doctor/rules/examination.js';
import type { ClientLink } from '../../../transport/ports/link.js';
import { withoutSecrets } from '../../../transport/nats/server-urls.js';
import { clusterSubject } from '../../../transport/subjects.js';
import { probeService } from '../../../transport/wire/probe.js';
import { realClock } from '../../../server/system/clock.js';
import { examineAcrossServers } from '../../../doctor/across-servers.js';
import { unconnected, withLocalNode } from '../../../doctor/examine.js';
import { failedFor } from '../../../doctor/questions.js';
import { readPath } from '../../../server/config/spellings.js';
import { type Globals } from '../globals.js';
import { formatOf } from '../output/printer.js';
import { loginOf, type Settings, shownServers } from '../../../server/config/client-settings.js';
import { checkedOptions, dial, dialAtAnyDistance, reasonOf } from './connect.js';

/** Together with the start of the process, these timeouts stay below 3 s if NATS is near. */
const DIAL_MS = 1_200;
const TOTAL_MS = 2_000;
const EXAMINATION_MIN_MS = 800;
/** Three requests in a row, each of which may have to travel to another site. */
const EXAMINATION_ROUND_TRIPS = 6;
/** For a second examination of a cluster that was too busy for the first. */
const BUSY_MS = 8_000;

export async function diagnoseCluster(globals: Globals, settings: Settings): Promise<Diagnosis> {
  const diagnosis = diagnose(await withLocalNode(await examineCluster(globals, settings), readPath(globals.dataDir)));
  return formatOf(globals.writeOut) === 'json' ? withReleasedFindings(diagnosis) : diagnosis;
}

/** Timeouts in the `settings` replace the default timeouts. */
async function examineCluster(globals: Globals, settings: Settings): Promise<Examination> {
  const began_ms = realClock.now_ms();
  const options = checkedOptions(globals);
  const { name, password = '' } = loginOf(globals);
  const target = {
    cluster: globals.clusterName,
    root: subjectRootOf(options),
    servers: shownServers(globals.servers),
    token: globals.authJwtToken,
    login: name === '' ? undefined : { name, password },
  };
  let link: ClientLink;
  let round_trip_ms = 0;
  try {
    if (settings.has('dial-timeout')) link = await dial(options, globals.dialTimeout, realClock);
    else ({ link, round_trip_ms } = await dialAtAnyDistance(options, DIAL_MS, realClock));
  } catch (error) {
    const reason = reasonOf(error);
    if (!failedFor(error, 'denied')) return unconnected(target, { is_refused: failedFor(error, 'refused'), reason });
    // NATS has accepted the login, but denies its inbox.
    return { ...unconnected(target, null), denied: [/subscribe to "[^"]*"/.exec(reason)?.[0] ?? reason] };
  }
  const needed_ms = EXAMINATION_MIN_MS + EXAMINATION_ROUND_TRIPS * round_trip_ms;
  const left_ms = Math.max(needed_ms, began_ms + TOTAL_MS - realClock.now_ms());
  const times = settings.has('command-timeout')
    ? { timeout_ms: globals.commandTimeout }
    : { timeout_ms: left_ms, busy_ms: BUSY_MS };
  const examination = await examineAcrossServers(link, { ...target, ...times, probes: true });
  await link.close();
  const { nats, answers } = examination;
  const mayBeOpen = answers.length > 0 && !answers.some(({ status }) => status.own_nats);
  if (link.isAnonymous === true || !mayBeOpen) return examination;
  const is_open = await admitsAnybody(options, target.root ?? target.cluster, needed_ms);
  return { ...examination, nats: { ...nats, is_open } };
}

/**
 * Whether a client without credentials reaches a member. A server that says `auth_required` still admits such a client
 * if it has `no_auth_user`, or users only in `$SYS`, but perhaps into another account.
 */
async function admitsAnybody(options: ConnectOptions, root: string, timeout_ms: number): Promise<boolean> {
  const servers = accessOf(options).servers.map(withoutSecrets);
  const tls = options.tls && { ca: options.tls.ca };
  const link = await dial({ servers, tls, name: options.name }, timeout_ms, realClock).catch(() => null);
  if (link === null) return false;
  const outcome = await probeService(link, clusterSubject(root, 'maintenance.status'), timeout_ms);
  await link.close();
  return outcome === 'served';
}
