/**
 * Groups the members' events into incidents, each described in a few sentences, for `doctor` and the inspector.
 *
 * An incident is a drill with its effects, an election with the problems that led to it, or a problem without an
 * election. It includes the symptoms that its members logged meanwhile. Any other event forms its own incident,
 * together with its repeats.
 */
import { isAbout, type Topic, topicOf } from '../../common/log-codes.js';
import { listed } from '../../common/text/amounts.js';
import { DAY_MS, MINUTE_MS } from '../../common/text/durations.js';
import type { PastEvent } from '../rules/examination.js';
import { type Drill, drillBehind, drillsIn, drillText, isKillDrill, outlasts } from './drills.js';
import { drillBefore, type Election, electionsIn, explain, leaderlessOf } from './elections.js';
import { fieldOf, hasSnapshot, isDuringOverload, isPlanned, lengthOf, lengthText, longestOf } from './problems.js';
import { measureOf, measureText, overlap, SAME_LENGTH_MS, sharedMeasure } from './problems.js';
import { reasonOf, type Span, spanOf, stallText, type Problem, problemsIn, problemText } from './problems.js';

/** Problems of several members that begin within this time are one incident. Finding the leader takes as long. */
const TOGETHER_MS = 3_000;
const REPEAT_MS = 10 * MINUTE_MS;
/** The topics of lines that another problem causes. An expensive request is slow by itself. */
const SYMPTOMS = /^(slow-|event-loop-|role-|leader-|waiting-|nats-slow-consumer|nats-reconnected|link-recovered|drill)/;
const STRAIN: readonly Topic[] = ['slow-request', 'expensive-request', 'slow-sync', 'event-loop-stalled', 'disk-slow'];
const ROUTINE =
  /^(nats-version-old|role-changed|leader-elected|recovered|peer-unreachable|waiting-.*|first-inspection)$/;

/** An incident's importance. When a list is too long, the lowest weights are dropped first. */
export const WEIGHT = { routine: 0, slow: 1, other: 2, disruption: 3, loss: 4 } as const;

export interface Incident {
  /** When it began. For a line that was repeated, when it was last logged. */
  readonly at_ms: number;
  readonly text: string;
  readonly isWarning: boolean;
  /** A drill explains all of it, so it is no warning. */
  readonly isDrill: boolean;
  /** The incident has not ended. */
  readonly isOpen: boolean;
  /** The incident is a drill, an election or a problem, not a standalone log line. */
  readonly isDisruption: boolean;
  readonly weight: number;
  /** The election in it, if a winner is known. `leaderless_ms` is the duration in `text`, if the lines prove it. */
  readonly election?: { readonly leader: string; readonly term: number; readonly leaderless_ms: number | undefined };
  /** Oldest first. Each event is in exactly one incident. */
  readonly events: readonly PastEvent[];
}

interface Group {
  readonly drill?: Drill;
  election?: Election & ReturnType<typeof explain>;
  readonly problems: Problem[];
  readonly symptoms: PastEvent[];
}

const byTime = (a: { at_ms: number }, b: { at_ms: number }): number => a.at_ms - b.at_ms;

/** Oldest first. */
export function incidentsIn(unordered: readonly PastEvent[]): readonly Incident[] {
  const events = unordered.toSorted(byTime);
  const free = new Set(problemsIn(events));
  const drills = drillsIn(events);
  const groups: Group[] = drills.map((drill) => ({ drill, problems: [], symptoms: [] }));
  for (const problem of free) {
    const drill = drillBehind(problem, drills);
    if (drill === undefined) continue;
    free.delete(problem);
    groups[drills.indexOf(drill)]?.symptoms.push(...problem.events);
  }
  for (const election of electionsIn(events)) {
    const unused = groups.flatMap((each) => (each.election === undefined && each.drill) || []);
    const drill = drillBefore(election, unused);
    const explained = explain(election, [...free], drill);
    for (const problem of explained.problems) free.delete(problem);
    const group = (drill && groups[drills.indexOf(drill)]) ?? { problems: [], symptoms: [] };
    if (drill === undefined) groups.push(group);
    group.election = { ...election, ...explained };
    group.problems.push(...explained.problems);
  }
  for (const problem of free) {
    const group = groups.findLast((each) => belongsTo(each, problem));
    if (group === undefined) groups.push({ problems: [problem], symptoms: [] });
    else group.problems.push(problem);
  }
  const grouped = new Set(groups.flatMap(eventsOf));
  const others: PastEvent[] = [];
  for (const event of events.filter((each) => !grouped.has(each))) {
    const group = groups.findLast((each) => isSymptom(each, event));
    (group?.symptoms ?? others).push(event);
  }
  return [...groups.map(incidentOf), ...repeatsIn(others).map(plainIncident)].sort(byTime);
}

export const ageOf = ({ at_ms, events: [first] }: Incident): number => (first ? first.age_ms + first.at_ms - at_ms : 0);

export const isRecent = (incident: Incident): boolean => incident.isOpen || ageOf(incident) < DAY_MS;

function eventsOf({ drill, election, problems, symptoms }: Group): PastEvent[] {
  const effects = [...(election?.events ?? []), ...problems.flatMap(({ events }) => events), ...symptoms];
  return [...(drill ? [drill.line] : []), ...effects].sort(byTime);
}

/** Whether a problem or a drill of this member lasted during the span. */
function hadProblem({ drill, problems }: Group, member: string, span: Span): boolean {
  const lasted = (each: Problem | Drill, after_ms: number): boolean =>
    each.member === member && overlap({ from_ms: each.from_ms, to_ms: each.to_ms + after_ms }, span);
  if (drill !== undefined && drill.name !== 'start' && lasted(drill, TOGETHER_MS)) return true;
  return problems.some((each) => lasted(each, each.isOpen ? Infinity : reasonOf(each) === 'restart' ? TOGETHER_MS : 0));
}

function belongsTo(group: Group, problem: Problem): boolean {
  const reason = reasonOf(problem);
  if (reason === 'behind') return hadProblem(group, problem.member, { ...problem, to_ms: problem.from_ms });
  if (group.drill || group.election || reason === 'restart' || reason === 'disk') return false;
  // Grouped stalls are described with one duration, so they must overlap and be about equally long.
  const differs = (each: Problem): boolean => Math.abs(measureOf(each).ms - measureOf(problem).ms) > SAME_LENGTH_MS;
  if (reason === 'stall' && group.problems.some((each) => differs(each) || !overlap(each, problem))) return false;
  const isAlike = (each: Problem): boolean => reasonOf(each) === reason && each.member !== problem.member;
  return group.problems.every((each) => isAlike(each) && Math.abs(each.from_ms - problem.from_ms) < TOGETHER_MS);
}

function isSymptom(group: Group, event: PastEvent): boolean {
  const { election, problems } = group;
  const span = spanOf(event);
  if (isAbout(event, 'quota-exceeded')) return problems[0]?.kind === 'quota' && hadProblem(group, event.member, span);
  if (isAbout(event, 'snapshot-offered')) return problems.some((each) => hasSnapshot(each) && overlap(each, span));
  const troubled = group.drill ? [group.drill, ...problems] : problems;
  if (event.code === 'peer-unreachable') return troubled.some((each) => hadProblem(group, each.member, span));
  if (event.code === 'nats-route-congested') {
    const late = fieldOf(event, 'late_members').split(' ');
    if (group.drill && late.some((name) => hadProblem(group, name, span))) return true;
    if (group.drill?.name === 'isolate' && hadProblem(group, event.member, span)) return true;
    return problems.some((each) => reasonOf(each) !== 'silence' && late.includes(each.member) && overlap(each, span));
  }
  // An overload of one member slows all of them.
  if (isAbout(event, ...STRAIN) && problems.some((each) => isDuringOverload(each, span))) return true;
  if (!SYMPTOMS.test(topicOf(event))) return false;
  if (election?.won === undefined && missesLeader(group, event)) return true;
  // If no winner is known, the other members may still have a leader, so only members with election events count.
  const hadNoLeader = election?.won !== undefined || election?.events.some(({ member }) => member === event.member);
  return (
    (election !== undefined && hadNoLeader === true && overlap(election, span)) || hadProblem(group, event.member, span)
  );
}

/** Whether the event is part of a follower's wait for a leader that was away, and that nobody replaced. */
function missesLeader(group: Group, event: PastEvent): boolean {
  if (!/^(role-|leader-)/.test(event.code)) return false;
  const loss = [...group.symptoms, event].find((each) => each.member === event.member && each.code === 'leader-lost');
  return hadProblem(group, fieldOf(loss, 'former_leader'), spanOf(event));
}

function incidentOf(group: Group): Incident {
  const { drill, election, problems } = group;
  const faults = problems.filter((each) => !isPlanned(each) && each.kind !== 'behind');
  const isFirst = election?.former === '' && problems.length === 0;
  const isCalm = election === undefined || election.isPlanned || election.former === '';
  const hasCrash = faults.some((each) => reasonOf(each) === 'restart');
  const isOpen = drill?.isOpen === true || election?.to_ms === Infinity || problems.some((each) => each.isOpen);
  const isDrill = isOnlyDrill(group, faults);
  return {
    at_ms: drill?.from_ms ?? Math.min(election?.from_ms ?? Infinity, ...problems.map(({ from_ms }) => from_ms)),
    text: storyOf(group).join(' '),
    isWarning: !isDrill && (!isCalm || faults.length > 0 || isOpen),
    isDrill,
    isOpen,
    isDisruption: true,
    weight: hasCrash || isOpen ? WEIGHT.loss : isFirst ? WEIGHT.routine : WEIGHT.disruption,
    ...(election?.won && {
      election: {
        leader: fieldOf(election.won, 'leader'),
        term: Number(fieldOf(election.won, 'term')),
        leaderless_ms: leaderlessOf(election),
      },
    }),
    events: eventsOf(group),
  };
}

function isOnlyDrill({ drill, election }: Group, faults: readonly Problem[]): boolean {
  if (!faults.every(isKillDrill)) return false;
  if (drill !== undefined) return election === undefined || !outlasts(election.to_ms, drill);
  return faults.length > 0 || (election?.isDrill === true && election.won !== undefined);
}

function storyOf({ drill, election, problems, symptoms }: Group): readonly string[] {
  const told = election?.untold ?? problems.filter((each, index) => (index === 0 && !drill) || each.kind !== 'behind');
  const lagging = problems.filter((each) => each.kind === 'behind' && !told.includes(each));
  const isUnknown = told.some((each) => reasonOf(each) === 'silence' && each.member !== election?.former);
  const causes = sentencesOf(told, isUnknown);
  const elected = election ? [election.text] : [];
  const losses = election ? [] : symptoms.filter(({ code }) => code === 'leader-lost');
  const leaderless = new Set(losses.map(({ member }) => member));
  for (const { member } of drill ? [drill, ...problems] : problems) leaderless.delete(member);
  const slowest = longestOf(symptoms.filter(({ code }) => code === 'slow-request'));
  return [
    ...(drill ? [`${drill.member} ${drillText(drill)}.`] : []),
    // The problems of other members come first, because they led to the election.
    ...(told.some(({ member }) => member !== election?.former) ? [...causes, ...elected] : [...elected, ...causes]),
    ...(leaderless.size > 0 ? [`${listed([...leaderless].sort())} had no leader meanwhile.`] : []),
    ...lagging.filter(hasSnapshot).map(({ member }) => `${member} caught up from a snapshot.`),
    ...lagging.filter(({ isOpen }) => isOpen).map(({ member }) => `${member} is still behind the leader.`),
    ...namesIn(problems, symptoms),
    ...(slowest && lengthOf(slowest) >= 1_000 ? [`A request took ${lengthText(lengthOf(slowest))}.`] : []),
  ];
}

/** Names the NATS servers that were lost, and the client that caused the load. */
function namesIn(problems: readonly Problem[], symptoms: readonly PastEvent[]): readonly string[] {
  const events = [...problems.flatMap((each) => each.events), ...symptoms];
  const valuesOf = (name: string, lines = events) =>
    [...new Set(lines.map((each) => fieldOf(each, name)))].filter(Boolean);
  // NATS drops the connections of a stalled member, which is no fault of the server.
  const stalled = problems.filter((each) => reasonOf(each) === 'stall').map(({ member }) => member);
  const losses = events.filter(
    ({ member, code }) => /^nats-(unreachable|reconnected)$/.test(code) && !stalled.includes(member),
  );
  const servers = valuesOf('server', losses).map((server) => {
    const members = new Set(losses.filter((each) => fieldOf(each, 'server') === server).map(({ member }) => member));
    return `${listed([...members].sort())} lost the connection to the NATS server ${server}.`;
  });
  const load = problems.some(({ kind }) => kind === 'overload') ? 'load' : 'data written just before';
  const top = valuesOf('top_client').map((client) => `Most of the ${load} came from ${client}.`);
  const busiest = valuesOf('busiest_client').map((client) => `The busiest client was ${client}.`);
  return [...servers, ...[...top, ...busiest].slice(0, 1)];
}

/** Members that had the same problem share a sentence. */
function sentencesOf(problems: readonly Problem[], isUnknown: boolean): readonly string[] {
  const unknown = isUnknown ? ', cause unknown' : '';
  const partition = partitionText(problems);
  if (partition !== undefined) return [`${partition}${unknown}.`];
  const wordsOf = (problem: Problem): string => problemText(problem, [], { ms: 0, bound: '' });
  return problems.flatMap((problem) => {
    const alike = problems.filter((each) => wordsOf(each) === wordsOf(problem));
    if (alike[0] !== problem) return [];
    const members = [...new Set(alike.map(({ member }) => member))].sort();
    const text = problemText(problem, members, sharedMeasure(alike));
    return `${text}${reasonOf(problem) === 'silence' ? unknown : ''}.`;
  });
}

/** Describes one member that is cut off: it alone reported the others as unreachable, and was unreachable itself. */
function partitionText(problems: readonly Problem[]): string | undefined {
  if (problems.length < 3 || problems.some((each) => reasonOf(each) !== 'silence')) return undefined;
  const isMissedOnlyBy = (name: string) => (each: Problem) => each.events.every(({ member }) => member === name);
  const alone = problems.find((one) => problems.filter((each) => each !== one).every(isMissedOnlyBy(one.member)));
  if (alone === undefined || (alone.isOpen && problems.some(({ isOpen }) => !isOpen))) return undefined;
  const others = listed(problems.flatMap((each) => (each === alone ? [] : each.member)).sort());
  if (alone.isOpen) return `${alone.member} is still cut off from ${others}`;
  return `${alone.member} was cut off from ${others}${measureText(measureOf(alone))}`;
}

const isLoss = (event: PastEvent): boolean => isAbout(event, 'lock-broken', 'lock-expired', 'lease-expired');

/** Events are alike if they differ only in their member, their figures, or fields other than the cause. */
function repeatsIn(events: readonly PastEvent[]): readonly (readonly PastEvent[])[] {
  const all: PastEvent[][] = [];
  const latest = new Map<string, PastEvent[]>();
  for (const event of events) {
    const words = `${event.text} ${fieldOf(event, 'why')}`.replace(/\d+( \w+)?/g, '');
    const isSingle = isLoss(event) || event.code === 'membership-changed';
    const kind = isSingle ? `${event.at_ms} ${event.details}` : `${words} ${fieldOf(event, 'server')}`;
    const repeats = latest.get(kind) ?? [];
    if (event.at_ms - (repeats.at(-1)?.at_ms ?? -Infinity) < REPEAT_MS) {
      repeats.push(event);
    } else {
      const first = [event];
      all.push(first);
      latest.set(kind, first);
    }
  }
  return all;
}

function plainIncident(events: readonly PastEvent[]): Incident {
  const worst = longestOf(events) as PastEvent;
  const members = [...new Set(events.map(({ member }) => member))].sort();
  const count = events.reduce((sum, each) => sum + (Number(fieldOf(each, 'times')) || 1), 0);
  const where = members.length > 1 ? `, on ${listed(members)}` : '';
  const repeats = count > 1 ? ` And ${count - 1} more like it${where}.` : '';
  return {
    at_ms: events.at(-1)?.at_ms ?? 0,
    text: `${plainText(worst).replace(/\.$/, '')}.${repeats}`,
    isWarning: worst.level !== 'info' || isLoss(worst),
    isDrill: false,
    isOpen: false,
    isDisruption: false,
    weight: weightOf(worst),
    events,
  };
}

function weightOf(event: PastEvent): number {
  if (isLoss(event) || event.level === 'error') return WEIGHT.loss;
  if (ROUTINE.test(event.code)) return WEIGHT.routine;
  return /^(slow-|event-loop|lease-)/.test(event.code) ? WEIGHT.slow : WEIGHT.other;
}

function plainText(event: PastEvent): string {
  const { member, code, text, details, fields } = event;
  const asLogged = `${member} logged: ${text}${details && ` (${details})`}`;
  if (fields === undefined) return asLogged;
  const { why = 'cause unknown', key, lock, client, holder, server, to, op = 'request', former_leader } = fields;
  const length = lengthText(lengthOf(event));
  const by = client ? ` (${client})` : '';
  const theLock = lock ? `The lock ${lock}` : 'A lock';
  if (code === 'lock-broken') return `${theLock} was taken from its holder${holder ? ` ${holder}` : ''}: ${why}${by}`;
  if (isAbout(event, 'lock-expired'))
    return `${theLock} was lost when ${holder ? `the lease of ${holder}` : 'its lease'} expired: ${why}`;
  if (code === 'lease-expired')
    return `${key ? `The lease of the key ${key}` : 'A lease'}${holder ? `, held by ${holder},` : ''} expired: ${why}`;
  if (code === 'nats-reconnected' && server) {
    const other = to === server ? '' : ` to ${to}`;
    return `${member} lost the connection to the NATS server ${server}, and reconnected${other}`;
  }
  if (code === 'event-loop-stalled') return `${member} ${stallText(event, ` for ${length}`)}`;
  if (code === 'leader-elected') return `${member} began to follow ${fields['leader']} in term ${fields['term']}`;
  if (code === 'membership-changed') return membershipText(fields);
  if (code === 'slow-sync') return `The disk of ${member} took ${length} for one sync`;
  if (code === 'leader-lost' && former_leader) return `${member} lost contact with the leader ${former_leader}: ${why}`;
  if (code !== 'slow-request') return asLogged;
  // It may have waited during a stall, before the member could read it.
  const took = lengthText(lengthOf(event) + Number(fields['unread_ms_max'] ?? 0));
  const cause = text.replace(/^slow request: (?=waited)/, 'it ').replace(/^slow request: /, '');
  const request = `${op}${key ? ` of ${key}` : ''}${client ? ` from ${client}` : ''}`;
  return `A ${request} took up to ${took} on ${member}: ${cause}`;
}

function membershipText({ member, id, state }: Readonly<Record<string, string>>): string {
  const name = member || `The member ${id}`;
  if (state === 'removed') return `${name} was removed from the cluster`;
  if (state === 'unstarted') return `${name} was added to the cluster`;
  return state === 'joining' ? `${name} began to join the cluster` : `${name} became a ${state}`;
}
