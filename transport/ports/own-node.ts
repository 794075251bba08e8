/** The port through which a node's etcd API reaches that node. Everything passes as objects. */
import type { Principal, UserPrincipal } from '../../common/api/principal.js';
import type { RequestQueue } from '../../common/overload/request-queue.js';
import type { ClusterId, Index, Term } from '../../common/raft-types.js';
import type { ClientApiHandlers, PendingRequest } from './client-api.js';

export interface NodeStatus {
  readonly cluster: ClusterId;
  readonly term: Term;
  readonly commit: Index;
  /** It is a voter, knows a leader, has a state to serve from, and is not behind the others. */
  readonly isReady: boolean;
  /** It accepts writes. */
  readonly isLeader: boolean;
}

export interface OwnNode {
  /** Null while the node's actors are not running. */
  status(): NodeStatus | null;
  /** Undefined until the node runs. */
  queue?(): RequestQueue | undefined;
  /** Only while there is a status. The request may stay unanswered if the node ends. */
  request(pending: PendingRequest): void;
  /** Only while there is a status. */
  readonly watch: ClientApiHandlers['watching'];
  /**
   * A token for a user whose certificate or token has been verified. Null while the cluster has no users, and
   * while the node's actors are not running.
   */
  vouchFor(user: UserPrincipal): string | null;
  /** False until the node has a state. */
  readonly isAuthEnabled?: () => boolean;
  /** Replaces a valid token by its user. Any other principal stays as it is. */
  identify(principal: Principal): Principal;
  /** Calls back whenever the node stops accepting writes. */
  onStepDown(listener: () => void): void;
}
