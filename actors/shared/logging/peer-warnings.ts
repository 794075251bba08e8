/** Throttled warnings that explain dropped peer frames and unknown members to the operator. */
import { hex16 } from '../../../common/base/bytes.js';
import type { Configuration, Member, MemberId } from '../../../common/raft-types.js';
import type { NodePorts } from '../ports.js';
import { createLogThrottle, type LogThrottleBounds } from './log-throttle.js';

/** A publisher can use any number of names, so only this many are tracked separately. */
const KINDS_MAX = 64;
const bounds: LogThrottleBounds = { quiet_ms: 60_000, kinds_max: KINDS_MAX };
/** Names in frames with a wrong signature are tracked apart, so that they displace no verified sender. */
const UNVERIFIED_KINDS_MAX = 8;

const isUnverified = (reason: string): boolean => reason.startsWith('signature');

interface Dropped {
  readonly reason: string;
  readonly from: string | undefined;
}

/** Logs the first frame of a kind at once, then a count at most once a minute. */
export function logDroppedFrames({ logger, clock }: Pick<NodePorts, 'logger' | 'clock'>, self: string) {
  const log = ({ reason, from }: Dropped, times: number, first: boolean): void => {
    const more = first ? {} : { since_then: times - 1 };
    const level = reason === 'answer to an earlier life' ? 'info' : 'warn';
    const sender = from === undefined ? {} : { [isUnverified(reason) ? 'unverified_sender' : 'from']: from };
    logger[level]('peer message dropped', { reason, ...sender, ...more, ...meaning(reason, from, self) });
  };
  const throttle = createLogThrottle(clock, log, bounds);
  const unverified = createLogThrottle(clock, log, { ...bounds, kinds_max: UNVERIFIED_KINDS_MAX });
  return (reason: string, from?: string): void =>
    (isUnverified(reason) ? unverified : throttle).note(`${reason} ${from ?? ''}`, { reason, from });
}

/** The log field that explains the transport's reason for dropping a frame. */
function meaning(reason: string, from: string | undefined, self: string): Record<string, string> {
  switch (reason) {
    case 'signature':
      return {
        meaning:
          "not signed with this cluster's key: another cluster of this name, or a member with another --peer-key-file",
      };
    case 'signature of a request to join':
      return { meaning: `join rejected: the node's --peer-key-file differs from ${self}'s, or only one has a key` };
    case 'foreign cluster':
      return { meaning: `${from ?? 'the sender'} is a member of another cluster with this name` };
    case 'not a member':
      return { meaning: `the sender claims to be ${from ?? 'a member'}, but is not a member of this cluster` };
    case 'epoch':
      return {
        meaning:
          `a newer process runs as ${from ?? 'this member'}: either two processes use copies of one data ` +
          'directory, or an old process has not exited. Only the newest is accepted: stop the other',
      };
    case 'answer to an earlier life':
      return { meaning: `a reply addressed to a previous run of ${self}` };
    case 'not for me':
      return { meaning: `addressed to another member, or to an earlier member named ${self}` };
    case 'damaged':
      return { meaning: "not a valid peer message: another program may publish on this cluster's subjects" };
    default:
      return {};
  }
}

/** Warns once for each new identity that claims the name of an existing member. */
export function logUnknownMembers({ logger }: Pick<NodePorts, 'logger'>) {
  const warned = new Set<MemberId>();
  return (configuration: Configuration, from: Member): void => {
    if (!isImpostor(configuration, from) || warned.has(from.id) || warned.size >= KINDS_MAX) return;
    warned.add(from.id);
    logger.warn(impostorText(from), { code: 'name-claimed', member: from.name });
  };
}

/** The sender has the name of a member, but another id. */
const isImpostor = ({ voters, learners }: Configuration, from: Member): boolean =>
  [...voters, ...learners].some(({ name, id }) => name === from.name && id !== from.id);

const impostorText = (from: Member): string =>
  `a process with an empty data directory asks to be ${from.name}; its ID ${hex16(from.id)} is ` +
  `unknown to this cluster. If it is a second process, stop it. If ${from.name} has lost its data ` +
  `directory, run: quoratectl member replace ${from.name}`;
