/** What clients have asked of one member in the last seconds, for `quoratectl top`. */
import { field } from './field.js';
import { message } from './message.js';

/** The traffic of one client, as one user, below one prefix. All figures but `watchers` are per second. */
const flow = field.map('flow', {
  /** Empty without a login. */
  user: field.text,
  /** As the client or its gateway gave them. They are not verified, and may be empty. */
  name: field.text,
  address: field.text,
  /** Tells NATS connections apart. Empty for etcd's clients, whose address has a port. */
  connection: field.text,
  /** Empty for requests that name no key, or all keys. */
  prefix: field.bytes,
  reads: field.number,
  writes: field.number,
  /** The bytes of the keys and values in requests, and in answers and watch events. */
  bytes_in: field.number,
  bytes_out: field.number,
  /** The cost of finding the results, beyond their own bytes, in the measure of cost.ts. */
  bytes_scanned: field.number,
  watchers: field.number,
  refusals: field.number,
});

export const traffic = message('traffic', {
  /** The time over which the rates are averaged. */
  window_ms: field.number,
  /** The figures come from a sample. */
  estimated: field.flag,
  /** The caller lacks the role root, and gets only the flows of its own user. */
  own_only: field.flag,
  flows: field.list(flow),
});
