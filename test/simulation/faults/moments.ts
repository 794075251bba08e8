/** Names the moments of a member at which an ambush may strike. */
import type { NodePorts } from '../../../actors/shared/ports.js';
import { decodeCommand } from '../../../common/formats/codec.js';
import type { Effect, Entry, Role } from '../../../common/raft-types.js';
import type { Request } from '../../../transport/ports/client-api.js';
import { replace } from '../../model/replace.js';
import type { StoreModel } from '../checks/store-model.js';

function nameOf(entry: Entry): string {
  if (entry.kind !== 'command') return `a ${entry.kind} entry`;
  const { operation } = decodeCommand(entry.data);
  if (operation.type === 'lease.revoke' && operation.expired) return "a lease's expiry";
  const isClearing = operation.type === 'lease.checkpoint' && operation.leases[0]?.remaining_ms === 0;
  return isClearing ? "the clearing of a lease's checkpoint" : operation.type;
}

export function momentsOf(effect: Effect, role: Role): readonly string[] {
  if (effect.type === 'persist' && role === 'leader')
    return effect.entries.map((entry) => `proposing ${nameOf(entry)}`);
  if (effect.type === 'reportStatus' && effect.role !== role) return [`becoming ${effect.role}`];
  return /snapshot|trim/i.test(effect.type) ? [`in a snapshot's step ${effect.type}`] : [];
}

export function momentOf({ op, body }: Request, model: StoreModel): string {
  const isLate = op === 'lease.keepalive' && body.ids.some((id) => model.now.leases.get(id)?.remaining_ms);
  return isLate ? 'renewing a lease that has a checkpoint' : `receiving ${op}`;
}

/** The ports, which tell of the store's moments. */
export function withMoments(ports: NodePorts, note: (moment: string) => void): NodePorts {
  const { kv } = ports;
  const noting =
    <Given extends unknown[], Found>(moment: string, call: (...given: Given) => Found) =>
    (...given: Given): Found => {
      note(moment);
      return call(...given);
    };
  return {
    ...ports,
    kv: replace(kv, {
      range: noting('reading a range', kv.range.bind(kv)),
      read: noting('reading in a transaction', kv.read.bind(kv)),
      keyChanges: noting("reading a key's changes", kv.keyChanges.bind(kv)),
      page: noting('reading a page', kv.page.bind(kv)),
      history: noting('reading events', kv.history.bind(kv)),
      previous: noting('reading previous pairs', kv.previous.bind(kv)),
      flush: noting('flushing', kv.flush.bind(kv)),
      switchTo: noting('installing a snapshot', kv.switchTo.bind(kv)),
    }),
  };
}
