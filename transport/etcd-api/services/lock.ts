/** etcd's Lock service. */
import { EMPTY } from '../../../common/base/bytes.js';
import type { Service } from '../service-types.js';
import { contend, type ContendMessage, unmapped } from './lock-acquire.js';
import type { ServiceContext } from '../service-context.js';
import { type FieldBytes, toBytes } from '../int64.js';

export const lockService = (context: ServiceContext): Service => ({
  name: 'v3lockpb.Lock',
  unary: {
    Lock: unmapped(async (message: ContendMessage, caller) => {
      const queued = await contend(context, message, null, caller);
      return { header: context.header(queued.header), key: queued.key };
    }),
    Unlock: unmapped(async ({ key }: { readonly key: FieldBytes }, caller) => {
      const body = { key: toBytes(key), range_end: EMPTY, prev_kv: false };
      const answered = await context.request({ op: 'kv.delete', body }, caller);
      return { header: context.header(answered.header) };
    }),
  },
  streams: {},
});
