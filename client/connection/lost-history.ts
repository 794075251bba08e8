/**
 * Ends the work that depends on a history that is lost. Either another cluster of the same name has replaced the
 * client's (cluster-identity.ts), or the client's cluster went back to older data (timelines.ts).
 *
 * [safety] The client goes on only with a *successor*: a cluster that was restored or forced, and whose revision is not
 * below what the client has seen. Anywhere else it would miss keys and get lower fencing tokens. So its calls fail,
 * until its own history or a successor answers.
 */
import { errorOf, QuorateError } from '../../common/api/errors.js';
import { headerNames } from '../../transport/wire/codec.js';
import { warnOnce } from '../arguments/warnings.js';
import { setAwaitedTimeout } from '../clock.js';
import { causedBy, noOutcomeError } from './errors.js';
import type { ConnectionState } from './state.js';

type HistoryParts = Pick<
  ConnectionState,
  'history' | 'log' | 'lifecycle' | 'calls' | 'followsAnyHistory' | 'forwardsErrors'
>;
/** The parts that remember something of the cluster. */
type ClusterParts = HistoryParts & Pick<ConnectionState, 'identity' | 'login' | 'members'>;

const REFUSAL_MS = 200;
const REMEDY = 'Give the members their data directories back, or restore a backup. Otherwise restart this program';

/** `cluster ID mismatch`, with the reason why the client does not follow the cluster that answers. */
export const mismatchError = (objection: QuorateError | undefined): QuorateError =>
  causedBy(errorOf('ClusterIDMismatch'), objection);

const objectionOf = (reason: string): QuorateError =>
  new QuorateError('FailedPrecondition', `quorate: ${reason}. ${REMEDY}`);

/**
 * Records that another cluster rejected a request meant for ours, in a message with these headers. Returns true if ours
 * has been silent long enough to count as replaced: then all open work has failed.
 */
export function followReplacement(
  parts: ClusterParts & Pick<ConnectionState, 'localMember' | 'clock' | 'link'>,
  headers?: ReadonlyMap<string, string>,
): boolean {
  if (parts.localMember !== undefined) return false;
  // [safety] Only the given servers say which cluster is the user's. An announced address may lead anywhere.
  if (parts.link.isAtAnnouncedServer === true) {
    parts.link.misled?.(parts.identity.header);
    return false;
  }
  const now_ms = parts.clock.now_ms();
  parts.identity.noteRejection(now_ms, objectionTo(parts, headers?.get(headerNames.successorAt)));
  return resetIfReplaced(parts, now_ms);
}

/** 0.11.0 sends no `successorAt`. */
function objectionTo(parts: HistoryParts, successorAt: string | undefined): QuorateError | undefined {
  if (successorAt === undefined || parts.followsAnyHistory === true) return undefined;
  const revision = Number(successorAt);
  const seen = parts.history.furthest.revision;
  if (revision === 0) return objectionOf('a new cluster has taken this name, and lacks the data of the earlier one');
  if (revision >= seen) return undefined;
  return objectionOf(`a cluster at revision ${revision} has taken this name, but revision ${seen} was seen before`);
}

/** Returns whether it has ended the open work. Each sweep calls this, so open calls need no further rejection. */
export function resetIfReplaced(parts: ClusterParts, now_ms: number): boolean {
  const { identity } = parts;
  if (!identity.isReplaced(now_ms)) return false;
  if (identity.objection === undefined) resetConnection(parts);
  else {
    identity.forgetRejections();
    refuse(parts, identity.objection);
  }
  return true;
}

/** For a server that has learned by itself which cluster serves under the name. */
export function adoptCluster(parts: ClusterParts, cluster: bigint): void {
  const { id } = parts.identity;
  if (id !== null && id !== cluster) resetConnection(parts);
}

/** [safety] No request, revision, log index, lease or token of the old cluster reaches the new cluster. */
function resetConnection(parts: ClusterParts): void {
  const { identity, login, members } = parts;
  identity.forget();
  login?.noteReplacement();
  failCalls(parts, undefined);
  members.forget();
  forgetHistory(parts, undefined);
}

/** The client's own cluster went back. If it `keepsRevisions`, it has lost only entries such as a lease's grant. */
export function loseHistory(parts: HistoryParts, reason: string, keepsRevisions: boolean): void {
  if (keepsRevisions || parts.followsAnyHistory === true) {
    return forgetHistory(parts, new QuorateError('FailedPrecondition', `quorate: ${reason}`));
  }
  const objection = objectionOf(reason);
  parts.history.awaitReturn(objection);
  parts.log.forget();
  refuse(parts, objection);
}

/** Ends all watchers and leases, and starts over. */
function forgetHistory({ history, log, lifecycle }: HistoryParts, cause: QuorateError | undefined): void {
  history.forget();
  log.forget();
  lifecycle.cutOff(() => mismatchError(cause));
}

function refuse(parts: HistoryParts, objection: QuorateError): void {
  // Recipes that outlast a restore keep trying, and would never show the error. A gateway logs it.
  if (parts.forwardsErrors !== true) warnOnce('lost history', objection.message.replace('quorate: ', ''));
  failCalls(parts, objection);
  parts.lifecycle.cutOff(() => mismatchError(objection));
}

/** Fails a new call unsent, and checks whether the history is back. The pause keeps callers' loops from spinning. */
export function refuseCall(
  { history, clock }: Pick<ConnectionState, 'history' | 'clock'>,
  objection: QuorateError,
  fail: (error: QuorateError) => void,
): void {
  history.verify();
  setAwaitedTimeout(clock, () => fail(mismatchError(objection)), REFUSAL_MS);
}

function failCalls({ calls }: HistoryParts, objection: QuorateError | undefined): void {
  for (const call of calls.values()) call.fail(noOutcomeError(call, errorOf('ClusterIDMismatch'), objection));
}
