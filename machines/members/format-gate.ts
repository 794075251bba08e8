/** [safety] A member stops at an entry that it cannot read, so a new log format waits until every member knows it. */
import { detailedError, type QuorateError } from '../../common/api/errors.js';
import type { ClientAddresses } from '../../common/api/members.js';
import type { Member, MemberId } from '../../common/raft-types.js';
import { namesOf } from './plans.js';

/** Every member reads commands up to this format, even a member that reports no format. */
export const UNGATED_COMMAND_FORMAT = 2;

/** [safety] A report from before the member's latest start proves nothing: it may run an older build now. */
export const membersKnowing = (
  needed: number,
  reports: readonly ClientAddresses[],
  peers: { epochOf(member: MemberId): number },
): ReadonlySet<MemberId> =>
  new Set(
    reports
      .filter(({ member, epoch, format = 1 }) => format >= needed && epoch >= peers.epochOf(member))
      .map(({ member }) => member),
  );

export const notCapable = (format: number, lacking: readonly Member[]): QuorateError =>
  detailedError(
    'NotCapable',
    `log format ${format} is not confirmed by ${namesOf(lacking)}: upgrade, start or remove them`,
  );
