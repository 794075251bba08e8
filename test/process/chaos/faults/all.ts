/** The faults by name. A fault breaks something, waits, and heals it. It throws if the product does not recover. */
import type { Round } from '../round.js';
import { cutRoutes, setClockBack, slowLogins } from './connections.js';
import { fillBackupDisk, fillMemberDisk, fillReplicaDisk } from './disks.js';
import { returnAtOnce } from './fleet.js';
import { compactEverything, undoDocuments } from './history.js';
import { breakLink, memberLink, narrowLink, siteLink, slowLink } from './links.js';
import { addMember, removeMember, replaceMember } from './members.js';
import { sendBursts, subscribeAndHang, subscribeToAll } from './neighbours.js';
import * as processes from './processes.js';
import { rollingUpgrade, upgradeAndGoBack } from './upgrades.js';

export interface Fault {
  /** Two faults can run at once if they strike different parts. */
  readonly strikes:
    'members' | 'NATS' | 'subjects' | 'member links' | 'replicas' | 'site links' | 'backups' | 'history';
  readonly run: (round: Round) => Promise<void>;
  /** It ends a member or a replica, whose use of memory then begins anew. */
  readonly restarts?: true;
  /** It has so many steps that it gets twice the usual time. */
  readonly isLong?: true;
  readonly needs?: 'small disks' | 'the last release';
}

const { anyMember, killAndRestart, pauseMember } = processes;
const endsMembers = { strikes: 'members', restarts: true } as const;

export const faults = {
  'kill one': { ...endsMembers, run: (round) => killAndRestart(round, anyMember(round)) },
  'kill the leader': { ...endsMembers, run: async (round) => killAndRestart(round, await round.deployment.leader()) },
  'kill two': { ...endsMembers, run: processes.killTwo },
  'kill all': { ...endsMembers, run: processes.killAll },
  'a fleet returns at once': { ...endsMembers, run: returnAtOnce },
  'kill one and pause another': { ...endsMembers, run: processes.killOneAndPauseAnother },
  'lose the quorum': { ...endsMembers, run: processes.loseQuorum },
  'flip a bit': { ...endsMembers, run: processes.flipBit },
  'rolling restart': { ...endsMembers, run: processes.rollingRestart },
  'rolling upgrade': { ...endsMembers, needs: 'the last release', run: rollingUpgrade },
  'upgrade and go back': { ...endsMembers, needs: 'the last release', isLong: true, run: upgradeAndGoBack },
  'add a member': { ...endsMembers, run: addMember },
  'remove a member': { ...endsMembers, run: removeMember },
  'replace a member': { ...endsMembers, run: replaceMember },
  "fill a member's disk": { ...endsMembers, needs: 'small disks', run: fillMemberDisk },
  'pause one': { strikes: 'members', run: (round) => pauseMember(round, anyMember(round), 100, 3_000) },
  'pause the leader': {
    strikes: 'members',
    run: async (round) => pauseMember(round, await round.deployment.leader(), 1_200, 4_000),
  },
  "set a member's clock back": { strikes: 'members', run: setClockBack },

  'kill NATS': { strikes: 'NATS', run: processes.killNats },
  'pause NATS': { strikes: 'NATS', run: processes.pauseNats },
  "cut a NATS server's routes": { strikes: 'NATS', run: cutRoutes },
  'a neighbour sends bursts': { strikes: 'NATS', run: sendBursts },

  'a wildcard subscriber listens': { strikes: 'subjects', run: (round) => subscribeToAll(round, 'silent') },
  'a wildcard subscriber responds': { strikes: 'subjects', run: (round) => subscribeToAll(round, 'responding') },
  'a wildcard subscriber hangs': { strikes: 'subjects', run: subscribeAndHang },

  "cut a member's link": {
    strikes: 'member links',
    run: async (round) => breakLink(round, await memberLink(round), 'cut'),
  },
  "stall a member's link": {
    strikes: 'member links',
    run: async (round) => breakLink(round, await memberLink(round), 'stall'),
  },
  "slow a member's link": { strikes: 'member links', run: async (round) => slowLink(round, await memberLink(round)) },
  "narrow a member's link": {
    strikes: 'member links',
    run: async (round) => narrowLink(round, await memberLink(round)),
  },
  "slow a member's logins": { strikes: 'member links', run: slowLogins },

  'kill a replica': { strikes: 'replicas', restarts: true, run: processes.killReplica },
  'pause a replica': { strikes: 'replicas', run: processes.pauseReplica },
  "fill a replica's disk": { strikes: 'replicas', needs: 'small disks', run: fillReplicaDisk },

  'kill a leaf node': { strikes: 'site links', run: processes.killLeafNode },
  "cut a site's link": { strikes: 'site links', run: (round) => breakLink(round, siteLink(round), 'cut') },
  "stall a site's link": { strikes: 'site links', run: (round) => breakLink(round, siteLink(round), 'stall') },
  "slow a site's link": { strikes: 'site links', run: (round) => slowLink(round, siteLink(round)) },
  "narrow a site's link": { strikes: 'site links', run: (round) => narrowLink(round, siteLink(round)) },

  "fill the backups' disk": { strikes: 'backups', needs: 'small disks', run: fillBackupDisk },

  'compact everything': { strikes: 'history', run: compactEverything },
  'undo a prefix': { strikes: 'history', run: undoDocuments },
} satisfies Record<string, Fault>;

export type FaultName = keyof typeof faults;

export const faultOf = (name: FaultName): Fault => faults[name];
