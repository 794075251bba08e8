/** Whichever members' lines are missing, no sentence about a simulated night is false. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Incident, incidentsIn } from '../../doctor/incidents/incidents.js';
import type { PastEvent } from '../../doctor/rules/examination.js';
import { createChance } from '../../test-kit/testing/simulated/random.js';
import { type Sample, StagedNight } from './staged-night.js';

/** Members notice a change within two election timeouts, and long durations are rounded to seconds. */
const TOLERANCE_MS = 1_600;
const NAMES = String.raw`(?<names>n\d(?:(?:, | and )n\d)*)`;
const TIME = String.raw`(?: for (?<bound>at least |up to )?(?<time>[\d.]+ (?:ms|s)))`;

type Words = Partial<Record<'names' | 'other' | 'bound' | 'time', string>>;

/** What has really happened until the list was made. */
interface Truth {
  readonly samples: readonly Sample[];
  readonly events: readonly PastEvent[];
  readonly incident: Incident;
}

const namesIn = (text = ''): string[] => text.match(/n\d/g) ?? [];
const lengthOf = (time: string): number => parseFloat(time) * (time.endsWith('ms') ? 1 : 1_000);

/** The longest stretches of time in which `holds` was true. */
function stretches(samples: readonly Sample[], holds: (sample: Sample) => boolean) {
  const all: { from_ms: number; to_ms: number }[] = [];
  for (const [index, sample] of samples.entries()) {
    const before = samples[index - 1];
    if (!holds(sample)) continue;
    const from_ms = (before && holds(before) ? all.pop()?.from_ms : undefined) ?? sample.at_ms;
    all.push({ from_ms, to_ms: sample.at_ms });
  }
  return all;
}

/** Whether it held during the incident, and for as long as the words say. */
function hasLasted({ samples, incident }: Truth, { bound, time }: Words, holds: (sample: Sample) => boolean): boolean {
  const last_ms = incident.events.at(-1)?.at_ms ?? 0;
  return stretches(samples, holds).some(({ from_ms, to_ms }) => {
    if (from_ms > last_ms || to_ms < incident.at_ms - TOLERANCE_MS) return false;
    const excess_ms = time === undefined ? 0 : to_ms - from_ms - lengthOf(time);
    return (bound === 'up to ' || excess_ms > -TOLERANCE_MS) && (bound === 'at least ' || excess_ms < TOLERANCE_MS);
  });
}

const wereAll = (state: string) => (truth: Truth, words: Words) =>
  namesIn(words.names).every((name) => hasLasted(truth, words, ({ states }) => states[name] === state));

const hadStalledDisks = (truth: Truth, words: Words): boolean =>
  namesIn(words.names).every((name) => hasLasted(truth, words, ({ stalledDisks }) => stalledDisks.includes(name)));

const wereApart = (truth: Truth, words: Words): boolean =>
  namesIn(words.names).every((name) =>
    namesIn(words.other).every((other) => hasLasted(truth, words, ({ links }) => !links.has(`${name} ${other}`))),
  );

/** The sentence does not say from whom. */
const wereUnreachable = (truth: Truth, words: Words): boolean =>
  namesIn(words.names).every((names) =>
    Object.keys(truth.samples[0]?.states ?? {}).some((other) => wereApart(truth, { ...words, names, other })),
  );

const areApart = ({ samples }: Truth, words: Words): boolean =>
  namesIn(words.names).every((name) =>
    namesIn(words.other).every((other) => samples.slice(-20).some(({ links }) => !links.has(`${name} ${other}`))),
  );

/** An election that waits for a disk leaves connected members with nothing to say to each other. */
const isUnheard =
  (name: string, other = '') =>
  (sample: Sample) =>
    !sample.links.has(`${name} ${other}`) || (sample.leaders.length === 0 && sample.stalledDisks.length > 0);

const wereUnheard = (truth: Truth, words: Words): boolean =>
  wereApart(truth, words) ||
  namesIn(words.names).every((name) => hasLasted(truth, words, isUnheard(name, words.other)));

const areUnheard = ({ samples }: Truth, { names, other }: Words): boolean =>
  namesIn(names).every((name) => samples.slice(-20).some(isUnheard(name, other)));

const winsIn = ({ events }: Truth) => events.filter(({ text }) => text === 'elected leader');
const indexOfWin = (truth: Truth): number =>
  winsIn(truth).findIndex(({ fields }) => Number(fields?.['term']) === truth.incident.election?.term);

function hasFollowed(truth: Truth, { names, other = names }: Words): boolean {
  const index = indexOfWin(truth);
  return winsIn(truth)[index]?.member === names && winsIn(truth)[index - 1]?.member === other;
}

function hadNoLeader(truth: Truth, { time = '' }: Words): boolean {
  const won_ms = winsIn(truth)[indexOfWin(truth)]?.at_ms ?? 0;
  const led_ms = truth.samples.findLast(({ at_ms, leaders }) => at_ms < won_ms && leaders.length > 0)?.at_ms ?? 0;
  return Math.abs(won_ms - led_ms - lengthOf(time)) < TOLERANCE_MS;
}

const haveNoLeader = ({ events }: Truth, { names }: Words): boolean =>
  namesIn(names).every((name) => {
    const last = events.findLast(({ member, code }) => member === name && /^(leader-|previous-run)/.test(code));
    return last?.code !== 'leader-elected';
  });

const CLAIMS: readonly (readonly [pattern: string, isTrue: (truth: Truth, words: Words) => boolean])[] = [
  [String.raw`${NAMES} took over from (?<other>n\d)`, hasFollowed],
  [String.raw`(?<names>n\d)(?:, wh(?:[^.]|\.\d)*,)? was elected again`, hasFollowed],
  [`No leader${TIME}`, hadNoLeader],
  [`${NAMES} ha(?:s|ve) had no leader since`, haveNoLeader],
  [`${NAMES}(?:, which)? ended abruptly`, wereAll('killed')],
  [String.raw`${NAMES}(?:, which)? ended abruptly \(.*?\), and w\w+ unreachable${TIME}`, wereUnreachable],
  [String.raw`${NAMES}(?:, which)? w\w+ stopped on request, and w\w+ down${TIME}`, wereAll('stopped')],
  [`(?<!disk of )${NAMES}(?:, which)? stalled${TIME}`, wereAll('paused')],
  [`(?=(?<=disk of )|n\\d, whose)${NAMES}(?:, whose disk)? stalled${TIME}?`, hadStalledDisks],
  [String.raw`${NAMES} w\w+ cut off from (?<other>n\d(?:(?:, | and )n\d)*)${TIME}?`, wereApart],
  [String.raw`(?<other>n\d) heard nothing from ${NAMES}${TIME}?`, wereUnheard],
  [String.raw`(?<other>n\d) still hears nothing from ${NAMES}`, areUnheard],
  [String.raw`${NAMES} \w+ still cut off from (?<other>n\d(?:(?:, | and )n\d)*)`, areApart],
];

/** The lines that are left if some members do not report, and others have lost what they logged before a start. */
function* viewsOf(events: readonly PastEvent[], seed: number): Generator<readonly PastEvent[]> {
  const chance = createChance(seed);
  yield events;
  for (let n = 0; n < 24; n++) {
    const firsts = new Map<string, number>();
    for (const name of new Set(events.map(({ member }) => member))) {
      const starts = events.filter(({ member, code }) => member === name && code === 'previous-run');
      firsts.set(name, chance.pick([0, Infinity, ...starts.map(({ at_ms }) => at_ms)]));
    }
    yield events.filter(({ member, at_ms }) => at_ms >= (firsts.get(member) ?? 0));
  }
}

function assertReadByFields(events: readonly PastEvent[]): void {
  const disruptions = (lines: readonly PastEvent[]) =>
    incidentsIn(lines).flatMap((each) => (each.isDisruption ? each.text : []));
  const told = disruptions(events);
  assert.deepEqual(
    disruptions(events.map((each) => ({ ...each, text: '', fields: { ...each.fields, why: '' } }))),
    told,
  );
}

test('every sentence is true, whichever lines are missing', async () => {
  const checked = new Set<string>();
  const falsehoods = new Set<string>();
  for (let seed = 1; seed <= 16; seed++) {
    const night = await StagedNight.play(seed, seed % 4 === 0 ? 5 : 3);
    assertReadByFields(night.events);
    for (const { at_ms: now_ms } of night.samples.filter((_, index) => index % 150 === 149)) {
      const samples = night.samples.filter(({ at_ms }) => at_ms <= now_ms);
      const events = night.events.filter(({ at_ms }) => at_ms <= now_ms);
      for (const incident of [...viewsOf(events, seed + now_ms)].flatMap(incidentsIn)) {
        for (const [pattern, isTrue] of CLAIMS) {
          for (const { 0: claim, groups = {} } of incident.text.matchAll(new RegExp(pattern, 'g'))) {
            checked.add(pattern);
            if (!isTrue({ samples, events, incident }, groups))
              falsehoods.add(`seed ${seed}: "${claim}" in "${incident.text}"`);
          }
        }
      }
    }
  }
  assert.deepEqual([...falsehoods], []);
  assert.deepEqual(
    CLAIMS.map(([pattern]) => pattern).filter((pattern) => !checked.has(pattern)),
    [],
    'each kind of sentence has occurred',
  );
});
