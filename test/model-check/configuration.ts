/** What a configuration of the checker states: where the search starts, what may happen, and the bounds. */
import { type Block, parse } from '../../playground/player/scenario.js';

export interface Configuration {
  readonly name: string;
  /** The arguments of the command `nodes`, such as `4 learners=4`. */
  readonly nodes: string;
  /** A scenario that prepares the first state. The messages that it leaves on their way may arrive at any time. */
  readonly start: string;
  /**
   * Commands, and how often each may happen. They come at any moment and in any order, between any deliveries.
   * `'timeout 2|3': 2` allows two timeouts, each at member 2 or 3.
   */
  readonly events: Readonly<Record<string, number>>;
  /** Each write of these members is a step of its own, so a crash can lose it. The others write within the step. */
  readonly slowDisks?: readonly number[];
  /** Pre-vote requests are delivered. Otherwise they are lost, and `nominate` skips the pre-vote. */
  readonly preVotes?: true;
  readonly bounds?: Partial<Bounds>;
}

/** How most starts begin. */
export const firstLeader = `
  # Member 1 leads term 2, and every member has committed its first entry.
  campaign 1
  stabilize
`;

/** Repeated messages could raise these without end. A step that takes a member beyond one of them is not explored. */
export interface Bounds {
  readonly term: number;
  /** A member's pre-votes and elections since it started. */
  readonly campaigns: number;
  /** A leader's rounds of heartbeats. */
  readonly rounds: number;
  /** The writes and reports that wait at a member with a slow disk. */
  readonly writes: number;
}

export const boundsOf = ({ bounds }: Configuration): Bounds => ({
  term: 6,
  campaigns: 8,
  rounds: 3,
  writes: 2,
  ...bounds,
});

/**
 * The shortest timers keep time small: a leader sends heartbeats at each tick, and every timeout takes two ticks.
 * `pipelines` is on, as in a node, unless the configuration turns it off.
 */
export function startOf({ nodes, start }: Configuration): readonly Block[] {
  const script = start.replace(/^ +/gm, '');
  const pipelines = nodes.includes('pipelines=') ? '' : ' pipelines=true';
  return parse(`nodes ${nodes} heartbeat=1 election=2${pipelines}\n\n${script.trim()}`);
}

/** What may happen, in one line. */
export function boundsText(configuration: Configuration): string {
  const { nodes, events, slowDisks, preVotes } = configuration;
  const { term, campaigns, rounds, writes } = boundsOf(configuration);
  const allowed = Object.entries(events).map(([event, times]) => `${times} × ${event}`);
  const parts = [
    `nodes ${nodes}`,
    allowed.length === 0 ? 'only deliveries' : allowed.join(', '),
    `up to term ${term}, campaign ${campaigns}, round ${rounds}`,
  ];
  if (slowDisks !== undefined) parts.push(`${writes} unsynced writes at ${slowDisks.join(', ')}`);
  if (preVotes) parts.push('with pre-votes');
  return parts.join('; ');
}
