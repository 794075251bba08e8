/** Reads and writes an answer's header, either whole or as its difference from the header of a batch. */
import type { Header } from '../../common/api/store-types.js';
import { type ClusterId, memberId } from '../../common/raft-types.js';
import type { Fields, Value } from '../../common/decoding/msgpack-decode.js';
import { readId, readInteger, readMap } from '../../common/decoding/read-fields.js';

const wholeAge = (age_ms: number): number => Math.min(Math.ceil(age_ms), Number.MAX_SAFE_INTEGER);

export const writeHeader = (header: Header): Fields => ({
  cluster_id: header.cluster_id,
  member_id: header.member_id,
  revision: header.revision,
  raft_term: header.raft_term,
  raft_index: header.raft_index,
  ...(header.timeline !== undefined && { timeline: header.timeline }),
  ...(header.age_ms !== undefined && { age_ms: wholeAge(header.age_ms) }),
});

export function difference(header: Header, shared: Header): Fields {
  const fields: Record<string, Value> = {};
  if (header.cluster_id !== shared.cluster_id) fields['cluster_id'] = header.cluster_id;
  if (header.member_id !== shared.member_id) fields['member_id'] = header.member_id;
  if (header.revision !== shared.revision) fields['revision'] = header.revision;
  if (header.raft_term !== shared.raft_term) fields['raft_term'] = header.raft_term;
  if (header.raft_index !== shared.raft_index) fields['raft_index'] = header.raft_index;
  if (header.timeline !== shared.timeline) fields['timeline'] = header.timeline ?? 0;
  if (header.age_ms !== undefined) fields['age_ms'] = wholeAge(header.age_ms);
  return fields;
}

/** Missing fields are taken from `shared`, except the age, which not every answer has. */
export function readHeader(value: Value | undefined, shared: Header | null): Header {
  if (value === undefined && shared !== null) return shared;
  const own = readMap('header', value);
  const header = shared === null ? own : { ...writeHeader(shared), ...own };
  const timeline = 'timeline' in header ? readInteger('header', header, 'timeline') : 0;
  return {
    cluster_id: readId('header', header, 'cluster_id', 'unsigned') as ClusterId,
    member_id: memberId(readId('header', header, 'member_id', 'unsigned')),
    revision: readInteger('header', header, 'revision'),
    raft_term: readInteger('header', header, 'raft_term'),
    raft_index: readInteger('header', header, 'raft_index'),
    ...(timeline !== 0 && { timeline }),
    ...('age_ms' in own && { age_ms: readInteger('header', own, 'age_ms') }),
  };
}
