/** Rules about distance: from each member to its NATS server, and from the leader to the other members. */
import type { StatusResult } from '../../common/operations/status.js';
import { durationText, roundTripText } from '../../common/text/durations.js';
import { natsServerText } from '../../common/text/nats-server.js';
import { type ClusterView, type Rule, warning } from './cluster-view.js';
import { isCongested } from './neighbour-rules.js';

/** The round trip between zones of one region is shorter than this. */
const FAR_SERVER_MS = 10;
const SLOW_LINK_MS = 100;
const ROUND_TRIPS_PER_TIMEOUT = 10;

/** The delay of an event loop is part of a round trip, but says nothing about distance. */
const lateMs = (status: StatusResult | undefined): number => status?.vitals?.event_loop_delay_p99_ms ?? 0;

/** A far server can add its round trip twice: a message goes out to it, and comes back over a route. */
const detourMs = (status: StatusResult | undefined): number => 2 * (status?.nats_server?.round_trip_ms ?? 0);

export const farServer: Rule = ({ own }) =>
  own.flatMap(({ status }) => {
    const { name, nats_server: server, own_nats } = status;
    if (server === null || own_nats || server.round_trip_ms - lateMs(status) < FAR_SERVER_MS) return [];
    return warning('far-nats-server', `${name} is far from its NATS server.`, {
      members: [name],
      evidence: [
        `It uses the ${natsServerText(server)}.`,
        `Every message to or from ${name} passes through that server, even from its own site.`,
      ],
      remedy: [
        `Check that a NATS server runs at the site of ${name}, and that ${name} can reach it.`,
        `List that server in --servers of ${name}, or let NATS advertise it. A node moves to the nearest by itself.`,
        `If ${server.address} is at that site, check its load and the network between the two.`,
      ],
    });
  });

/** Judges only the part of a round trip that neither event loops nor far servers explain. */
export const slowLink: Rule = (view) =>
  view.members.flatMap((member) => {
    const { own, leader, absent, election_timeout_ms } = view;
    if (leader === undefined || absent.includes(member) || isCongested(view)) return [];
    const { id, name, round_trip_ms = 0 } = member;
    const status = own.find((answer) => answer.id === id)?.status;
    const explained_ms = lateMs(status) + detourMs(status) + lateMs(leader.status) + detourMs(leader.status);
    const slow_ms = Math.max(SLOW_LINK_MS, election_timeout_ms / ROUND_TRIPS_PER_TIMEOUT);
    if (round_trip_ms - explained_ms < slow_ms) return [];
    const ends = [
      { name: leader.status.name, server: leader.status.nats_server },
      { name, server: status?.nats_server },
    ];
    const unmeasured = ends.filter(({ server }) => !server?.round_trip_ms);
    return warning('slow-link', `The network between ${name} and the leader ${leader.status.name} is slow.`, {
      members: [name],
      evidence: [
        `The median round trip of a heartbeat, which waits for no disk, is ${durationText(round_trip_ms)}.`,
        ...ends.flatMap((end) => (end.server ? `${end.name} uses the ${natsServerText(end.server)}.` : [])),
      ],
      remedy: [
        ...unmeasured.map((end) => `Check that ${end.name} uses a NATS server at its site. It reports no round trip.`),
        "Check the network between the NATS servers of both members. If all links are slow, suspect the leader's site.",
        ...(unmeasured.length > 0 ? [] : ['If this latency is expected, raise --election-timeout to ten round trips.']),
      ],
    });
  });

/** A line for each member that names its NATS server. */
export function distanceFacts({ own, leader }: ClusterView): readonly string[] {
  const lines = own.flatMap(({ id, status: { name, nats_server } }) => {
    if (nats_server === null) return [];
    const peer = leader?.status.peers.find((each) => each.id === id);
    const toLeader = peer === undefined ? '' : `, and is ${roundTripText(peer.round_trip_ms)} from the leader`;
    return `${name} uses the ${natsServerText(nats_server)}${toLeader}`;
  });
  return lines.sort();
}
