/** The parts that many responses share, in each format: the header and a key-value pair. */
import type { KeyValue, ResponseHeader } from '../../../client/types.js';
import { hex16 } from '../../../common/base/bytes.js';
import { omitEmpty } from '../go-format/json.js';
import type { Json } from '../go-format/json.js';
import { quote } from '../go-format/quote.js';
import type { Line } from './printer.js';

/** Responses about the cluster carry no revision. */
export const withoutRevision = (header: ResponseHeader): ResponseHeader => ({ ...header, revision: 0 });

/** etcdctl prints this header when no member has answered. */
export const noHeader: ResponseHeader = { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0, raftIndex: 0 };

/** Bytes for `-w simple`. */
export const bytesLine = (bytes: Uint8Array, hex: boolean): Line => (hex ? hexDigits(bytes) : bytes);

export const hexDigits = (bytes: Uint8Array): string => bytes.toHex().replace(/../g, '\\x$&');

/** A pair for `-w simple`: its key, then its value. */
export const pairLines = (kv: KeyValue | undefined, hex: boolean): Line[] =>
  kv === undefined ? [] : [bytesLine(kv.key, hex), bytesLine(kv.value, hex)];

/** A line of `-w fields`. */
export const field = (name: string, value: string | number | bigint | boolean): string => `"${name}" : ${value}`;

export const idText = (value: bigint, hex: boolean): string => (hex ? value.toString(16) : String(value));

export const headerFields = ({ clusterId, memberId, revision, raftTerm }: ResponseHeader, hex: boolean): string[] => [
  field('ClusterID', idText(clusterId, hex)),
  field('MemberID', idText(memberId, hex)),
  ...(revision > 0 ? [field('Revision', revision)] : []),
  field('RaftTerm', raftTerm),
];

export const pairFields = (prefix: '' | 'Prev', kv: KeyValue, hex: boolean): string[] => [
  field(`${prefix}Key`, quote(kv.key)),
  field(`${prefix}CreateRevision`, kv.createRevision),
  field(`${prefix}ModRevision`, kv.modRevision),
  field(`${prefix}Version`, kv.version),
  field(`${prefix}Value`, quote(kv.value)),
  field(`${prefix}Lease`, hex ? hex16(kv.lease) : kv.lease),
];

/** A shape has the field names of etcd's message, so it serves both `-w json` and `-w protobuf`. */
export const headerShape = ({
  clusterId,
  memberId,
  revision,
  raftTerm,
  ageMs,
}: ResponseHeader): Record<string, Json> => ({
  ...omitEmpty({ cluster_id: clusterId, member_id: memberId, revision, raft_term: raftTerm }),
  ...(ageMs !== undefined && { age_ms: ageMs }),
});

export const pairShape = (kv: KeyValue): Json =>
  omitEmpty({
    key: kv.key,
    create_revision: kv.createRevision,
    mod_revision: kv.modRevision,
    version: kv.version,
    value: kv.value,
    lease: kv.lease,
  });
