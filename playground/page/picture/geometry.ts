/** Where things are in the picture, and when they get there. */
import type { MemberId } from '../../../common/raft-types.js';

export interface Point {
  readonly x: number;
  readonly y: number;
}

export const viewBox = '0 0 480 404';
export const memberRadius = 43;

/** In this share of a step's motion, time passes and messages arrive. In the rest, new messages leave. */
export const arrivalShare = 0.55;

/** The members stand on an ellipse that fills the picture's height, clockwise from the top. */
export function placeOf(id: MemberId, count: number): Point {
  if (count === 1) return { x: 240, y: 200 };
  const angleOf = (position: number) => (2 * Math.PI * position) / count;
  const depthOf = (position: number) => 1 - Math.cos(angleOf(position));
  const position = Number(id) - 1;
  return {
    x: 240 + 182 * Math.sin(angleOf(position)),
    y: 64 + (260 * depthOf(position)) / depthOf(Math.floor(count / 2)),
  };
}

/** The first client stands in the upper right corner, and the second in the upper left. */
export const clientPlace = (position: number): Point => ({ x: position === 0 ? 404 : 76, y: 36 });

/** A member's stored value stands below it. At the upper sides it stands above, out of the way of messages. */
export function valueOffset({ y }: Point): Point {
  const distance = memberRadius + 21;
  const isAtUpperSide = y > 100 && y < 180;
  return { x: 0, y: isAtUpperSide ? -distance : distance };
}

/** A point at `share` of the way between two members' rims, `aside` to the right of the straight line. */
export function along(from: Point, to: Point, share: number, aside = 0): Point {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const direction = { x: (to.x - from.x) / length, y: (to.y - from.y) / length };
  const distance = memberRadius + share * (length - 2 * memberRadius);
  return {
    x: from.x + direction.x * distance - direction.y * aside,
    y: from.y + direction.y * distance + direction.x * aside,
  };
}

export const degreesOf = (from: Point, to: Point): number => (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI;

export const translate = ({ x, y }: Point): string => `translate(${x} ${y})`;

export const pathThrough = (points: readonly Point[]): string => `M${points.map(({ x, y }) => `${x} ${y}`).join('L')}`;
