/** Synthetic traffic and limits of the client `importer`, the user `red` and the prefix `/red/`. */
import { noLoad } from '../../common/traffic/load.js';
import { mergeTraffic, type Top } from '../../common/traffic/top.js';

const prefix = Buffer.from('/red/');

export function topOf(...changes: readonly object[]): Top {
  const idle = { ...noLoad(), name: 'importer', user: 'red', address: '', connection: '', prefix };
  const flows = changes.map((change) => ({ ...idle, ...change }));
  return mergeTraffic([{ member: 'n1', traffic: { window_ms: 10_000, estimated: false, own_only: false, flows } }]);
}

/** The usage in a member's response, with one limit of 100 keys. */
export function limited(use: object, changes: object = {}): object {
  const uses = [{ name: 'keys', used: 0, limit: 100, refused: 0, refused_age_ms: -1, ...use }];
  const rows = [{ kind: 'prefix', rule: '/red/', scope: prefix, uses }];
  return {
    usage: { is_leader: true, digest: 'abc', file_error: '', idle_rules: [], lease_refusal: '', rows, ...changes },
  };
}
