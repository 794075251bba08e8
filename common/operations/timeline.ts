/**
 * Timelines give the history an identity. Each leader logs a random id before its first write, so an id and a revision
 * name one state, even if data directories are put back from a copy and revisions are used again.
 */
import { count } from '../decoding/decode-checks.js';
import { field } from '../fields/field.js';
import { command, tupleOf } from './command.js';
import { linearizableRead, noKeys, operation, small } from './operation.js';

export const TIMELINE_FORMAT = 4;

/** A point of the history. `timeline` is 0 if it is unknown, as in a cluster that has not reached TIMELINE_FORMAT. */
export interface Position {
  readonly timeline: number;
  readonly revision: number;
}

/** `lost`: the history went back to before the position. `compacted`: the position is too old to tell. */
const VERDICTS = ['valid', 'lost', 'compacted'] as const;
export type Verdict = (typeof VERDICTS)[number];

export const timelineOperations = [
  operation('kv.timeline', {
    request: { timeline: field.integer, revision: field.integer },
    response: {
      revision: field.headerRevision,
      verdict: field.oneOf(VERDICTS),
      time_ms: field.integer,
      doubt_ms: field.integer,
    },
    // [safety] The read is linearizable, because a lagging member would report a position ahead of it as lost.
    ...linearizableRead,
    needs: 'nothing',
    keys: noKeys,
    size: small,
  }),
] as const;

const TIMELINE = 7;

export const timelineCommands = [
  command('timeline.begin', {
    tuple: tupleOf([TIMELINE], 'timeline', { id: count }),
    needs: 'nothing',
    format: TIMELINE_FORMAT,
    // It never has a request id.
    digest: (_, digest) => digest.number(11),
  }),
] as const;
