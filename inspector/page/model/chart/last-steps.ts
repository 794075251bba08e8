/** The transitions that a member's chart keeps lit until the next ones, and the places of their events on a card. */
import type { Taken } from '../member.js';
import { type Chart, edgeOf } from './chart.js';
import type { Drawing } from './layout.js';

export interface LastStep {
  readonly taken: Taken;
  /** Where its event is written. */
  readonly box: { readonly x: number; readonly y: number; readonly width: number; readonly height: number };
}

/** An election takes several transitions within milliseconds. Nobody could read each before the next. */
const together_ms = 1_000;
const character_px = 6.6;
const height = 15;

/** By edge: the last transition, and those just before it. Of two events in one place, the newer is kept. */
export function lastSteps(
  chart: Chart,
  drawing: Drawing,
  all: readonly Taken[],
  active: readonly string[],
): ReadonlyMap<string, LastStep> {
  const steps = new Map<string, LastStep>();
  let next_ms = -Infinity;
  for (const taken of all.toReversed()) {
    const { id, to = '' } = edgeOf(taken.source, taken.targets[0] ?? '', chart.parents) ?? {};
    const edge = drawing.edges.find((each) => each.id === id);
    if (edge === undefined) continue;
    // A transition that has no arrow, such as the re-entry of a state, may have led elsewhere since.
    if (steps.size === 0 && !active.includes(to)) break;
    if (next_ms - taken.at_ms > together_ms) break;
    next_ms = taken.at_ms;
    const width = taken.event.length * character_px + 6;
    const box = { x: Math.min(edge.middle.x, drawing.width - width), y: edge.middle.y - height / 2, width, height };
    if (!steps.values().some((newer) => overlap(newer.box, box))) steps.set(edge.id, { taken, box });
  }
  return steps;
}

const overlap = (a: LastStep['box'], b: LastStep['box']): boolean =>
  Math.abs(a.y - b.y) < height && a.x < b.x + b.width && b.x < a.x + a.width;
