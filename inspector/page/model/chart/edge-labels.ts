/** The texts of a chart's arrows: short ones for a tooltip, and wrapped lines for the enlarged chart. */
import { eventsText } from '../../../../machines/chart-labels.js';
import type { EdgeLabel } from './chart.js';

/** This many events on one transition are a rule for messages in general, such as Raft's check of the term. */
const any_message_min = 12;
const line_characters_max = 31;

/** Sorted, so that a label has one size in the inspector and the playground, whose definitions differ in order. */
const abridged = (events: readonly string[]): readonly string[] =>
  events.length < any_message_min ? [...events].sort() : ['any message'];

/** "tick, if shouldCampaign". */
export function labelText({ from, guard, events }: EdgeLabel): string {
  const text = eventsText(abridged(events));
  const when = guard === '' ? text || 'always' : [text, `if ${guard}`].filter((part) => part !== '').join(', ');
  return from === '' ? when : `${from}: ${when}`;
}

/** Lists the events that "any message" stands for. Empty if no label says so. */
export const anyMessageText = (labels: readonly EdgeLabel[]): string =>
  labels
    .filter(({ events }) => events.length >= any_message_min)
    .map(({ events }) => `any message: ${events.join(', ')}`)
    .join('\n');

/** "tick [shouldCampaign]" for each label. Those of inner states come last, under a heading such as "in following:". */
export function labelLines(labels: readonly EdgeLabel[]): readonly string[] {
  const outer = labels.filter(({ from }) => from === '');
  const inner = labels.filter((label) => !outer.some((each) => covers(each, label)));
  const byHeading = new Map<string, string[]>();
  for (const trigger of new Set(inner.map(triggerText))) {
    const sources = inner.filter((label) => triggerText(label) === trigger).map(({ from }) => from);
    const heading = `in ${sources.join(', ')}:`;
    byHeading.set(heading, [...(byHeading.get(heading) ?? []), trigger]);
  }
  return [
    ...outer.map(triggerText).flatMap(wrapped),
    ...[...byHeading].flatMap(([heading, triggers]) => [heading, ...triggers.flatMap(wrapped)]),
  ];
}

/** Whether `outer` applies whenever `inner` does. */
function covers(outer: EdgeLabel, inner: EdgeLabel): boolean {
  if (outer.guard !== inner.guard) return false;
  if (inner.events.length === 0) return outer.events.length === 0;
  return inner.events.every((event) => outer.events.includes(event));
}

function triggerText({ guard, events }: EdgeLabel): string {
  const text = abridged(events).join(', ');
  return guard === '' ? text || 'always' : `${text} [${guard}]`.trimStart();
}

/** Breaks the text after a comma, or before the guard. */
function wrapped(text: string): readonly string[] {
  const [first = '', ...parts] = text.split(/(?<=,) | (?=\[)/);
  const lines: string[] = [];
  let line = first;
  for (const part of parts) {
    if (line.length + part.length < line_characters_max) {
      line += ` ${part}`;
    } else {
      lines.push(line);
      line = `  ${part}`;
    }
  }
  return [...lines, line];
}
