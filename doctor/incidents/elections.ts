/**
 * Groups the events of each leader change into an election, and describes it.
 *
 * Events are matched by their terms and by their order in one member's log, so clock skew cannot mix up two elections.
 * The cause is the reason that the former leader logged. If it logged none, the cause is how its process exited, or
 * else what the followers saw.
 */
import { isReason, type Reason, REASONS } from '../../common/reasons.js';
import { listed } from '../../common/text/amounts.js';
import type { PastEvent } from '../rules/examination.js';
import { type Drill, isAbsence, NEAR_DRILL_MS } from './drills.js';
import { eventIn, fieldOf, hasExitTime, isDiskStall, isPlanned, isRemoval, lengthText, measureOf } from './problems.js';
import { measureText, overlap, reasonOf, SLACK_MS, type Span, spanOf, type Problem, problemText } from './problems.js';

/** A member that finds the leader later than this took no part in its election. A fault may take as long to show. */
const NEAR_MS = 3_000;
/** A leader finishes its writes before it hands over. A handover request older than this has failed. */
const HANDOVER_MS = 15_000;
/** The members of a cluster that was down start within this time of each other. */
const START_MS = 60_000;

/** The span is about the time without a leader. It ends at Infinity if no winner is known. */
export interface Election extends Span {
  readonly former: string;
  readonly won: PastEvent | undefined;
  readonly events: readonly PastEvent[];
  /** The lines show that the cluster, and not only some of its members, was without a leader from `from_ms` on. */
  readonly hasStart: boolean;
  /** The lines show that no other member led between the former leader and the winner. */
  readonly isDirect: boolean;
}

const termOf = (event: PastEvent | undefined): number => Number(fieldOf(event, 'term'));
const isElected = ({ code }: PastEvent): boolean => code === 'leader-elected';
const isReport = (event: PastEvent): boolean => fieldOf(event, 'reported_by') !== '';
const isDeparture = (event: PastEvent): boolean => fieldOf(event, 'former_leader') !== '' && termOf(event) > 0;
const gives = (event: PastEvent, ...reasons: readonly Reason[]): boolean =>
  reasons.some((reason) => reason === fieldOf(event, 'reason'));

/** Splits a member's leadership events at each leader found and each restart. `led`: the previous leader's term. */
function episodesOf(events: readonly PastEvent[], member: string): { led?: number; lines: PastEvent[] }[] {
  const episodes: { led?: number; lines: PastEvent[] }[] = [{ lines: [] }];
  for (const event of events.filter((each) => each.member === member && !isReport(each))) {
    if (/^(leader-|role-changed)/.test(event.code)) episodes.at(-1)?.lines.push(event);
    if (isElected(event)) episodes.push({ led: termOf(event), lines: [] });
    if (event.code === 'previous-run') episodes.push({ lines: [] });
  }
  return episodes;
}

/** The events are in the order of their times. */
export function electionsIn(events: readonly PastEvent[]): readonly Election[] {
  const wins = new Map<number, PastEvent>();
  for (const event of events.filter(isElected)) {
    if (!wins.has(termOf(event)) || fieldOf(event, 'leader') === event.member) wins.set(termOf(event), event);
  }
  const byTerm = new Map<number, PastEvent[]>();
  const addAfter = (led: number, lines: readonly PastEvent[]): void => {
    const term = Math.min(...[...wins.keys()].filter((each) => each > led));
    byTerm.set(term, [...(byTerm.get(term) ?? []), ...lines]);
  };
  /** The term that a departure ended. The event itself may carry that term or any later one. */
  const endedBy = (departure: PastEvent): number => {
    const terms = [...wins].filter(([, win]) => fieldOf(win, 'leader') === fieldOf(departure, 'former_leader'));
    const led = terms.map(([term]) => term).filter((term) => term <= termOf(departure));
    return led.length > 0 ? Math.max(...led) : termOf(departure) - 1;
  };
  const isNew = (found: PastEvent): boolean => {
    const win = wins.get(termOf(found));
    return win?.member === fieldOf(found, 'leader') && found.at_ms - win.at_ms < NEAR_MS;
  };
  for (const member of new Set(events.map((event) => event.member))) {
    for (const { led, lines } of episodesOf(events, member)) {
      const departure = lines.find(isDeparture);
      const found = lines.find(isElected);
      if (departure !== undefined) {
        const ended = led ?? endedBy(departure);
        const recent = lines.filter(({ at_ms }) => at_ms > departure.at_ms - HANDOVER_MS);
        // A member that finds the same leader again was only cut off.
        const next = events.find((each) => each.member === member && isElected(each) && each.at_ms >= departure.at_ms);
        const hasLeft =
          next === undefined && events.some((each) => isRemoval(each, member) && each.at_ms > departure.at_ms);
        if (termOf(found ?? next) !== ended && !hasLeft) addAfter(ended, recent);
      } else if (found !== undefined && isNew(found)) {
        addAfter(termOf(found) - 1, lines);
      }
    }
  }
  for (const report of events.filter(isReport)) addAfter(endedBy(report), [report]);
  return [...byTerm].map(([term, lines]) => electionOf(lines, term, wins)).sort((a, b) => a.from_ms - b.from_ms);
}

/** When the member last had a sign of life from the leader that it lost. */
const lossOf = (departure: PastEvent): number => departure.at_ms - Number(fieldOf(departure, 'silent_ms'));

/** The departure that shows when the cluster lost its leader. One follower may have been cut off long before. */
function startOf(departures: readonly PastEvent[], former: string, voters: number): PastEvent | undefined {
  const seen = departures.toSorted((a, b) => lossOf(a) - lossOf(b));
  // A member that was paused logs the loss only when it runs again.
  const timely = seen.filter((each) => fieldOf(each, 'stalled_ms') === '');
  const followers = timely.filter((each) => each.member !== former && fieldOf(each, 'role') !== 'learner');
  const byName = new Map(followers.toReversed().map((each) => [each.member, each]));
  const lastOfQuorum = followers.filter((each) => byName.get(each.member) === each)[Math.ceil(voters / 2) - 1];
  const isProof = (each: PastEvent): boolean =>
    each.member === former || gives(each, 'connection-closed', 'handover', 'drill');
  return timely.find((each) => each === lastOfQuorum || isProof(each));
}

function electionOf(events: readonly PastEvent[], term: number, wins: ReadonlyMap<number, PastEvent>): Election {
  const won = wins.get(term);
  const to_ms = won?.at_ms ?? Infinity;
  const former = fieldOf(events.find(isDeparture), 'former_leader');
  const departures = events.filter((each) => isDeparture(each) && fieldOf(each, 'former_leader') === former);
  // A voter logs the loss just before the win, so clock skew may put it after.
  const isInTime = ({ member, at_ms }: PastEvent): boolean => at_ms <= to_ms + (member === former ? 0 : SLACK_MS);
  const seen = departures.filter((each) => !isReport(each) && isInTime(each));
  // Only the line of a win has the number of voters, and there may be none.
  const members = new Set([former, ...events.map(({ member }) => member)]);
  const voters = Number(fieldOf(won ?? [...wins.values()].at(-1), 'voters')) || Math.max(3, members.size);
  const start = startOf(seen, former, voters);
  const first = start ?? seen.at(-1) ?? won ?? events[0];
  const hasWinnerSeen = won?.member === fieldOf(won, 'leader') && seen.some(({ member }) => member === won?.member);
  const isDirect = hasWinnerSeen || fieldOf(wins.get(term - 1), 'leader') === former;
  return {
    from_ms: Math.min(first ? lossOf(first) : to_ms, to_ms),
    to_ms,
    former,
    won,
    events,
    hasStart: start !== undefined,
    isDirect,
  };
}

/** For how long the cluster had no leader. Undefined unless the lines show both ends. */
export function leaderlessOf({ won, hasStart, isDirect, from_ms, to_ms }: Election): number | undefined {
  // A follower may find the winner long after the election.
  return hasStart && isDirect && won?.member === fieldOf(won, 'leader') ? to_ms - from_ms : undefined;
}

interface Cause {
  /** Begins with "it" or "its", which is the former leader. Empty if the cause is unknown. */
  readonly clause: string;
  /** The problem that the clause describes. */
  readonly problem?: Problem | undefined;
  /** The cause may lie with other members. */
  readonly isShared?: boolean | undefined;
  readonly isPlanned?: boolean | undefined;
  /** The clause says only what the others saw. */
  readonly isSymptom?: boolean | undefined;
}

/** The last line in which the former leader gives the cause itself. */
function ownLineOf({ former, events }: Election): { readonly reason: Reason; readonly line: PastEvent } | undefined {
  const said = events.flatMap((line) => {
    const reason = fieldOf(line, 'reason');
    const isOwn = (fieldOf(line, 'reported_by') || line.member) === former;
    return isOwn && isReason(reason) && !REASONS[reason].isSymptom ? { reason, line } : [];
  });
  return said.at(-1);
}

/** The reason, with the figures that the former leader's problems add to it. */
function ownCause(reason: Reason, line: PastEvent, away: Problem | undefined, disk: Problem | undefined): Cause {
  const cause = REASONS[reason];
  if (reason === 'disk-stalled') {
    const time = disk && isDiskStall(disk) ? measureText(measureOf(disk)) : ' for at least an election timeout';
    return { clause: `${cause.clause}${disk?.isOpen ? ' and is still slow' : time}`, problem: disk };
  }
  const isTold = away && (reason === 'paused' ? reasonOf(away) === 'stall' : reason === 'stop' && isPlanned(away));
  if (isTold) return { ...cause, clause: problemText(away, ['it']), problem: away };
  return { ...cause, clause: `${cause.clause}${measureText({ ms: Number(fieldOf(line, 'stalled_ms')), bound: '' })}` };
}

function causeOf(election: Election, problems: readonly Problem[]): Cause {
  const { former, events, from_ms, hasStart } = election;
  const [away, disk] = ['away', 'disk'].map((kind) => problems.find((t) => t.kind === kind && t.member === former));
  const own = ownLineOf(election);
  if (own !== undefined) return ownCause(own.reason, own.line, away, disk);
  const saw = (reason: Reason): boolean => events.some((each) => isDeparture(each) && gives(each, reason));
  const restart = eventIn(away, 'previous-run');
  if (away && restart) {
    // A member may have been stopped or killed because it had failed in another way.
    const hasEndedThen = Math.abs(spanOf(restart).from_ms - from_ms) < 2 * SLACK_MS;
    const isCause = saw('connection-closed') || (hasEndedThen && fieldOf(restart, 'ended_at') !== '');
    if (isCause) return { clause: problemText(away, ['it']), problem: away, isPlanned: isPlanned(away) };
  }
  const seen = (['drill', 'connection-closed', 'handover'] as const).find(saw);
  if (seen !== undefined) return REASONS[seen];
  if (hasStart && saw('leader-silent')) return REASONS['leader-silent'];
  return { clause: '', isSymptom: former !== '', isShared: true };
}

/** The drill that has caused the election. One at the former leader comes first, and then the nearest in time. */
export function drillBefore(election: Election, drills: readonly Drill[]): Drill | undefined {
  const { former, events, from_ms, hasStart } = election;
  const own = ownLineOf(election);
  if (former === '' || (own !== undefined && !REASONS[own.reason].mayBeDrill)) return undefined;
  const isCause = (drill: Drill): boolean => {
    if (drill.name === 'start') return false;
    const to_ms = drill.to_ms + (isAbsence(drill) ? 0 : NEAR_DRILL_MS);
    if (!overlap({ from_ms: drill.from_ms, to_ms }, { from_ms, to_ms: from_ms })) {
      // A leader notices only after an election timeout that its quorum is gone.
      if (own === undefined || !overlap(drill, { from_ms: from_ms - NEAR_MS, to_ms: from_ms })) return false;
    }
    const isWitness = events.some((each) => each.member === drill.member && isDeparture(each));
    if (drill.name === 'campaign') return isWitness && events.some((each) => gives(each, 'handover', 'drill'));
    if (drill.member === former) return true;
    return isAbsence(drill) && (own === undefined ? isWitness && !hasStart : REASONS[own.reason].isShared === true);
  };
  const distanceOf = (drill: Drill): number => Math.abs(drill.from_ms - from_ms);
  // If only some members miss the leader, their own drills explain that better than the leader's.
  const isLeaderGone = hasStart || election.won !== undefined;
  const fitOf = (drill: Drill): number => Number((drill.member === former) === isLeaderGone);
  return drills.filter(isCause).toSorted((a, b) => fitOf(b) - fitOf(a) || distanceOf(a) - distanceOf(b))[0];
}

function textOf(election: Election, { clause, isSymptom }: Cause): string {
  const { former, won, events, isDirect, hasStart } = election;
  const leader = fieldOf(won, 'leader');
  if (former === '') return `${leader} was elected leader in term ${termOf(won)}.`;
  const unknown = isSymptom ? ', cause unknown' : '';
  const which = clause && `, ${clause.replace(/^it /, 'which ').replace(/^its /, 'whose ')}`;
  const subject = clause ? `${former}${which},` : former;
  if (won !== undefined && !isDirect) {
    return `${subject} lost the leadership${unknown}. ${leader} was the leader in term ${termOf(won)}.`;
  }
  if (won !== undefined) {
    const change = former === leader ? `${subject} was elected again` : `${leader} took over from ${former}${which}`;
    const leaderless_ms = leaderlessOf(election);
    const time = leaderless_ms === undefined ? 'an unknown time' : lengthText(leaderless_ms);
    return `${change}${unknown}. No leader for ${time}.`;
  }
  // Members that sent no events, or only passed on the former leader's report, may have a leader.
  const members = [...new Set(events.filter((each) => !isReport(each)).map(({ member }) => member))].sort();
  if (members.length === 0) return `${subject} stepped down${unknown}.`;
  const since = `${members.length > 1 ? 'have' : 'has'} had no leader since`;
  if (members.includes(former)) return `${subject} stepped down${unknown}. ${listed(members)} ${since}.`;
  if (hasStart) return `The leader was ${former}${which}${unknown}. ${listed(members)} ${since}.`;
  return `${listed(members)} lost contact with the leader ${former}${which}${unknown}, and ${since}.`;
}

/**
 * Describes an election, and picks the problems that belong to it. `untold`: the picked problems that `text` omits. A
 * `drill` that has caused it is told in a sentence of its own.
 */
export function explain(election: Election, problems: readonly Problem[], drill: Drill | undefined) {
  const { former, from_ms, to_ms } = election;
  const near = problems.filter((each) => {
    // The time of a kill is unknown if the member was back before another member missed it.
    const began_ms = each.from_ms - (reasonOf(each) === 'restart' ? NEAR_MS : 0);
    const isDuring = began_ms <= to_ms + SLACK_MS && (each.isOpen || each.to_ms >= from_ms - SLACK_MS);
    // The members know of no former leader, so they have all been restarted.
    if (former === '') return reasonOf(each) === 'restart' && each.to_ms <= to_ms && each.to_ms > to_ms - START_MS;
    return (each.kind === 'away' || each.kind === 'disk') && isDuring && each.from_ms >= from_ms - NEAR_MS;
  });
  const found = causeOf(election, near);
  // The drills of followers cost a leader its quorum, which is worth saying.
  const cause: Cause =
    drill === undefined || (found.isShared && !found.isSymptom && drill.member !== former) ? found : { clause: '' };
  const isShared = cause.isShared === true || to_ms - from_ms > NEAR_MS;
  const isPart = (each: Problem): boolean =>
    each.member === former ? each.kind === 'away' : isShared && each.from_ms <= to_ms;
  const untold = near.filter((each) => each !== cause.problem && isPart(each));
  // A member that is killed records no time, and no other member was left to notice.
  const isUntimed = former === '' && !near.every(hasExitTime);
  return {
    text: `${textOf(election, cause)}${isUntimed ? ' No leader for an unknown time.' : ''}`,
    isPlanned: cause.isPlanned === true,
    isDrill: election.events.some((each) => gives(each, 'drill')),
    problems: cause.problem ? [cause.problem, ...untold] : untold,
    untold,
  };
}
