/** Applies a handler's changes to the context, and chains handlers. */
import { nothing, type Outcome, type RaftContext } from './context.js';

/** `{ ...c, ...next }`, but a literal gives every context one layout, which V8 copies and reads much faster. */
export function updated(c: RaftContext, next: Partial<RaftContext>): RaftContext {
  const copy: Required<RaftContext> = {
    self: c.self,
    settings: c.settings,
    log: c.log,
    hardState: c.hardState,
    tail: c.tail,
    durable: c.durable,
    handed: c.handed,
    applied: c.applied,
    trimmed: c.trimmed,
    configurations: c.configurations,
    behind: c.behind,
    ticks: c.ticks,
    heard_tick: c.heard_tick,
    leader_tick: c.leader_tick,
    timeout: c.timeout,
    random: c.random,
    leader: c.leader,
    silent: c.silent,
    seekers: c.seekers,
    campaign: c.campaign,
    votes: c.votes,
    invited: c.invited,
    progress: c.progress,
    opened: c.opened,
    doorOpen: c.doorOpen,
    uncommitted: c.uncommitted,
    uncommitted_bytes: c.uncommitted_bytes,
    movement: c.movement,
    transfer: c.transfer,
    successor: c.successor,
    round: c.round,
    reading: c.reading,
    readsWaiting: c.readsWaiting,
    relayed: c.relayed,
    installing: c.installing,
    announced: c.announced,
    cause: c.cause,
  };
  return Object.assign(copy, next);
}

/** Chains two handlers: the second sees the context as the first left it. */
export function followedBy(context: RaftContext, first: Outcome, second: (c: RaftContext) => Outcome): Outcome {
  const then = second(updated(context, first.next));
  if (then === nothing) return first;
  return { next: Object.assign({}, first.next, then.next), out: [...first.out, ...then.out] };
}
