/** A member's card: its role, whom it follows, its chart and its drills. The enlarged chart has its figures. */
import type { MemberSummaryReport } from '../../../common/api/inspection.js';
import { grouped, sizeText } from '../../../common/text/amounts.js';
import { roundTripText } from '../../../common/text/durations.js';
import { natsServerText } from '../../../common/text/nats-server.js';
import type { PageStore } from '../store.js';
import type { Card } from '../model/cards.js';
import { onCard } from '../model/chart/raft-layout.js';
import { type Member, raftOf } from '../model/member.js';
import type { MemberStatus } from '../model/member-status.js';
import { shortId } from '../model/membership.js';
import { timeText } from '../model/format.js';
import type { View } from '../view.js';
import { ChartView } from './chart-view.js';
import { canBeStarted, Drills, StartButton } from './drills.js';

interface Props {
  readonly store: PageStore;
  readonly view: View;
  readonly name: string;
}

export function MemberCard({ store, view, card }: Omit<Props, 'name'> & { readonly card: Card }) {
  const { name, status, text } = card;
  const member = view.members.get(name);
  const raft = member === undefined ? undefined : raftOf(member);
  return (
    <article
      className={status.kind === 'reporting' ? 'card' : 'card old'}
      data-member={name}
      data-role={roleShown(status)}
      aria-label={`Member ${name}`}
    >
      <h2>
        <span className="name" title={name}>
          {name}
        </span>
        <Badge status={status} />
        <span className="space" />
        {status.term > 0 && <span className="term">term {status.term}</span>}
      </h2>
      <p className="last-heard">{text}</p>
      {member !== undefined && raft === undefined && <p className="quiet">Raft has not started yet.</p>}
      {member !== undefined && raft !== undefined && (
        <ChartView actor={raft} at_ms={view.at_ms} unfolded={onCard} title={`${name} / raft`}>
          <Details member={member} />
        </ChartView>
      )}
      <Controls store={store} view={view} name={name} />
    </article>
  );
}

export function Controls({ store, view, name }: Props) {
  if (canBeStarted(view, name)) return <StartButton store={store} name={name} />;
  const takesDrills = view.heard.find((each) => each.name === name)?.drill === true;
  return (
    takesDrills &&
    view.isLive &&
    view.file === null && <Drills store={store} name={name} situation={view.situation.key} />
  );
}

/** The card's label and colour. A role is shown only while it is known to hold. */
const roleShown = ({ kind, role }: MemberStatus): string => (kind === 'reporting' ? role : kind);

export function Badge({ status }: { readonly status: MemberStatus }) {
  const { kind, role } = status;
  const absent = kind === 'unheard' ? 'no reports' : 'unreachable';
  return (
    <span className="badge" data-role={roleShown(status)}>
      {kind === 'reporting' ? role || 'starting' : kind === 'outdated' ? <s>{role}</s> : absent}
    </span>
  );
}

function Details({ member }: { readonly member: Member }) {
  const { summary, id } = member;
  return (
    <div className="member-details">
      {summary && <Numbers summary={summary} />}
      {id && <p title={id}>Member ID {shortId(id)}</p>}
      {summary?.nats_server && <p className="nats-server">{natsServerText(summary.nats_server)}</p>}
      <Trail member={member} />
      {summary?.peers.map((peer) => (
        <p key={peer.id || peer.name} className="peer">
          {peerText(peer)}
        </p>
      ))}
    </div>
  );
}

/** The member's most recent roles. */
function Trail({ member }: { readonly member: Member }) {
  return (
    <p className="trail" data-trail={member.trail.map(({ state }) => state).join(' ')}>
      <span className="quiet">Roles: </span>
      {member.trail.slice(-6).map(({ state, at_ms }, i) => (
        <span key={at_ms + state}>
          {i > 0 && <span aria-label="then"> → </span>}
          <span className="step" data-role={state} title={`since ${timeText(at_ms)}`}>
            {state}
          </span>
        </span>
      ))}
    </p>
  );
}

function Numbers({ summary }: { readonly summary: MemberSummaryReport }) {
  const facts: readonly (readonly [string, string, string])[] = [
    ['leader', summary.leader ?? 'none', 'The leader that this member knows'],
    ['vote', summary.vote ?? 'none', 'The member that it voted for in this term'],
    ['commit', grouped(summary.commit), 'Commit index: the last entry known to be stored on a quorum'],
    ['applied', grouped(summary.applied), 'Applied index: the last entry applied to the store'],
    ['last index', grouped(summary.last), 'The last entry in the log, committed or not'],
    ['revision', grouped(summary.revision), 'The store’s current revision'],
    ['db size', sizeText(summary.db_size), 'Size of the database'],
    ['requests', grouped(summary.client_requests), 'Clients’ requests since the inspection began'],
  ];
  return (
    <dl className="facts">
      {facts.map(([what, value, why]) => (
        <div key={what} title={why}>
          <dt>{what}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** How the leader replicates to a follower. */
function peerText({ name, state, responsive, round_trip_ms }: MemberSummaryReport['peers'][number]): string {
  const trip = responsive === true && round_trip_ms > 0 ? `, round trip ${roundTripText(round_trip_ms)}` : '';
  return `To ${name}: ${state}${trip}`;
}
