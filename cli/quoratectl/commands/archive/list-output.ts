/** A line of `archive list`. */
import type { StoreEvent } from '../../../../common/api/store-types.js';
import { hex16 } from '../../../../common/base/bytes.js';
import { grouped } from '../../../../common/text/amounts.js';
import { momentText } from '../../../../common/text/moments.js';
import type { ClusterId } from '../../../../common/raft-types.js';
import type { Stamp } from '../../../../store/archive/types.js';
import { quote } from '../../go-format/quote.js';
import type { Output } from '../../output/printer.js';

export interface Listed {
  readonly cluster: ClusterId;
  readonly stamp: Stamp;
  readonly events: readonly StoreEvent[];
  /** A change of users or roles, which has no events. */
  readonly auth?: string;
}

/** Quoted only if it needs escapes, so that no name can forge a line. */
function shown(text: string | Uint8Array): string {
  const quoted = quote(Buffer.from(text));
  return quoted.includes('\\') ? quoted : quoted.slice(1, -1);
}

function summaryOf(events: readonly StoreEvent[], hex: boolean): string {
  const parts = Object.entries({ put: 'put', delete: 'deleted' }).flatMap(([type, verb]) => {
    const some = events.filter((event) => event.type === type);
    if (some[0] === undefined) return [];
    const { kv, cause } = some[0];
    const key = hex ? Buffer.from(kv.key).toString('hex') : shown(kv.key);
    const keys = some.length === 1 ? key : `${grouped(some.length)} keys, ${key} …`;
    return `${verb} ${keys}${cause === 'user' ? '' : ` (${cause})`}`;
  });
  return parts.join('; ');
}

export const listOutput: Output<Listed> = {
  simple: ({ stamp: { revision, time_ms, late, user = '-' }, events, auth }, hex) => {
    const time = `${momentText(time_ms)}${late ? ' at the latest' : ''}`;
    return [[revision, time, shown(user), auth === undefined ? summaryOf(events, hex) : shown(auth)].join('  ')];
  },
  json: ({ cluster, stamp: { revision, time_ms, late, user }, events, auth }) => ({
    cluster_id: hex16(cluster),
    revision,
    time: new Date(time_ms).toISOString(),
    late,
    user,
    auth,
    events: events.map(({ type, kv: { key, value }, cause }) => ({
      type,
      key,
      ...(type === 'put' ? { value } : { cause }),
    })),
  }),
};
