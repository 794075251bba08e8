/** The request by which a node asks the members whether it belongs to their cluster. */
import type { JoinRequest } from '../../../common/api/members.js';
import { LOG_FORMAT } from '../../../common/operations/commands.js';
import type { ClusterId } from '../../../common/raft-types.js';
import type { NodeSettings } from '../ports.js';

export const joinRequest = ({ join, peer_urls }: NodeSettings, cluster: ClusterId | null): JoinRequest => ({
  type: 'join.requested',
  cluster,
  format: LOG_FORMAT,
  volunteers: join,
  peer_urls,
});
