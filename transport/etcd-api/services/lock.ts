/** etcd's Lock service. */
import { release } from '../../../common/operations/lock-transactions.js';
import type { Service } from '../service-types.js';
import { contend, type ContendMessage, unmapped } from './lock-acquire.js';
import { resultOf, type ServiceContext } from '../service-context.js';
import { type FieldBytes, toBytes } from '../int64.js';

export const lockService = (context: ServiceContext): Service => ({
  name: 'v3lockpb.Lock',
  unary: {
    Lock: unmapped(async (message: ContendMessage, caller) => {
      const queued = await contend(context, message, null, caller);
      return { header: context.header(queued.header), key: queued.key };
    }),
    Unlock: unmapped(async (message: { readonly key: FieldBytes }, caller) => {
      const key = toBytes(message.key);
      const released = await context.request({ op: 'kv.txn', body: release(key) }, caller);
      if (resultOf(released, 'kv.txn').succeeded) return { header: context.header(released.header) };
      // The key is gone, or was edited, or is no lock's. The leader can tell which.
      const answered = await context.request({ op: 'lock.unlock', body: { key } }, caller);
      return { header: context.header(answered.header) };
    }),
  },
  streams: {},
});
