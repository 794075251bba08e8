/**
 * The payloads of peer frames other than Raft messages: bootstrap, joins, snapshot pieces, client URLs, hashes and
 * backup reports. Decoding checks every field.
 */
import { BACKUP_PHASES, type BackupReport, type StateHash } from '../../common/operations/status.js';
import { type Lineage, PREDECESSORS_MAX, type RestoredState } from '../../common/lineage.js';
import { limits } from '../../common/limits.js';
import type { ClusterId, Epoch, MemberId } from '../../common/raft-types.js';
import type { BootstrapMessage, ClientAddresses, ProgressReport, Resignation } from '../ports/peers.js';
import { bytes, count, id64, integer, refuse, text } from '../../common/decoding/decode-checks.js';
import type { Fields, Value } from '../../common/decoding/msgpack-decode.js';
import { isMap } from '../../common/decoding/read-fields.js';
import { CATCH_UP_PHASES, type CatchUp, type MembershipMessage } from '../../common/api/members.js';

export interface Gossip {
  readonly known: readonly ClientAddresses[];
  readonly wall_ms?: number;
  readonly progress?: ProgressReport;
  readonly resignation?: Resignation;
}

export interface PullRequest {
  /** The request's id, which the response repeats. Never reused within the requester's epoch. */
  readonly question: number;
  readonly id: string;
  readonly number: number;
}

export interface PullResponse {
  readonly question: number;
  readonly bytes: Uint8Array | null;
}

const countOf = (value: Value | undefined): number => count(value, 'count');
const textOf = (value: Value | undefined): string => text(value, 'name');
const mapOf = (value: Value | undefined): Fields => (isMap(value) ? value : refuse('frame body', 'a map', value));

export const readBig = (value: unknown): bigint => (typeof value === 'bigint' ? value : BigInt(integer(value, 'id')));
export const readId = (value: unknown): bigint => id64(readBig(value), 'id');

function listOf<T>(value: Value | undefined, read: (each: Value) => T, longest: number = limits.members_max): T[] {
  if (Array.isArray(value) && value.length <= longest) return (value as Value[]).map(read);
  return refuse('list', `at most ${longest} items`, value);
}

export function readBootstrap(value: Value): BootstrapMessage {
  const body = mapOf(value);
  const type = textOf(body['type']);
  switch (type) {
    case 'birth.asked':
      return { type: 'birth.asked', round: countOf(body['round']), members: listOf(body['members'], textOf) };
    case 'birth.answered': {
      const cluster = body['cluster'] === null ? null : (readBig(body['cluster']) as ClusterId);
      const members = listOf(body['members'], textOf);
      const restored = body['restored'] !== undefined && { restored: readRestored(body['restored']) };
      return { type: 'birth.answered', round: countOf(body['round']), members, cluster, ...restored };
    }
    case 'born': {
      const members = listOf(body['members'], (each) => {
        const member = mapOf(each);
        return { id: readBig(member['id']) as MemberId, name: textOf(member['name']) };
      });
      return { type: 'born', members };
    }
    default:
      return refuse('bootstrap message', 'a known type', type);
  }
}

export function readMembership(value: Value): MembershipMessage {
  const body = mapOf(value);
  const type = textOf(body['type']);
  const cluster = (): ClusterId => readId(body['cluster']) as ClusterId;
  const member = (name: string): MemberId => readId(body[name]) as MemberId;
  switch (type) {
    case 'join.requested':
      return {
        type,
        cluster: body['cluster'] === null ? null : cluster(),
        format: countOf(body['format']),
        volunteers: body['volunteers'] === true,
        peer_urls: listOf(body['peer_urls'], urlOf, limits.client_urls_max),
      };
    case 'join.accepted':
      return {
        type,
        cluster: cluster(),
        to: member('to'),
        id: member('id'),
        ...(body['lineage'] !== undefined && { lineage: readLineage(body['lineage']) }),
      };
    case 'name.claimed':
      return {
        type,
        cluster: cluster(),
        lineage: readLineage(body['lineage']),
        has_leader: body['has_leader'] === true,
        lone: body['lone'] === true,
        is_answer: body['is_answer'] === true,
      };
    case 'join.refused':
      return {
        type,
        cluster: cluster(),
        to: member('to'),
        reason: textOf(body['reason']),
        final: body['final'] === true,
      };
    case 'key.refused':
      return { type, cluster: cluster() };
    case 'leave.requested':
      return { type, cluster: cluster(), term: countOf(body['term']) };
    case 'member.removed':
      return { type, cluster: cluster(), to: member('to') };
    case 'learner.progressed':
      return { type, cluster: cluster(), id: member('id'), progress: readCatchUp(body['progress']) };
    default:
      return refuse('membership message', 'a known type', type);
  }
}

function readLineage(value: Value | undefined): Lineage {
  const body = mapOf(value);
  return {
    founded_ms: countOf(body['founded_ms']),
    succeeded_ms: countOf(body['succeeded_ms']),
    predecessors: listOf(body['predecessors'], (id) => readId(id) as ClusterId, PREDECESSORS_MAX),
    ...(body['restored'] === true && { restored: true }),
  };
}

function readRestored(value: Value): RestoredState {
  const { digest, revision, keys, members } = mapOf(value);
  return { digest: textOf(digest), revision: countOf(revision), keys: countOf(keys), members: listOf(members, textOf) };
}

function readCatchUp(value: Value | undefined): CatchUp {
  const body = mapOf(value);
  const phase = CATCH_UP_PHASES.find((each) => each === body['phase']) ?? refuse('phase', 'a known one', body['phase']);
  return { phase, match_index: countOf(body['match_index']), commit_index: countOf(body['commit_index']) };
}

/** A map, so that a later version can add fields. */
export const addressesBody = (known: readonly ClientAddresses[], wall_ms?: number): Value => ({
  ...(wall_ms !== undefined && { wall_ms }),
  known: known.map(({ urls, peer_urls, ...entry }) => ({
    ...entry,
    urls: [...urls],
    ...(peer_urls && { peer_urls: [...peer_urls] }),
  })),
});

export function readAddresses(value: Value): Gossip {
  const { known, wall_ms, progress, resignation } = mapOf(value);
  return {
    known: readKnown(known),
    ...(wall_ms !== undefined && { wall_ms: countOf(wall_ms) }),
    ...(progress !== undefined && { progress: readProgress(progress) }),
    ...(resignation !== undefined && { resignation: readResignation(resignation) }),
  };
}

function readProgress(value: Value): ProgressReport {
  const body = mapOf(value);
  return {
    applied_index: countOf(body['applied_index']),
    is_stuck: body['is_stuck'] === true,
    takes_watchers: body['takes_watchers'] === true,
  };
}

function readResignation(value: Value): Resignation {
  const { term, why, reason, stalled_ms, is_orderly } = mapOf(value);
  return {
    term: countOf(term),
    why: textOf(why),
    ...(reason !== undefined && { reason: textOf(reason) }),
    ...(stalled_ms !== undefined && { stalled_ms: countOf(stalled_ms) }),
    is_orderly: is_orderly === true,
  };
}

const readKnown = (value: Value | undefined): readonly ClientAddresses[] =>
  listOf(value, (each) => {
    const entry = mapOf(each);
    return {
      member: readBig(entry['member']) as MemberId,
      epoch: countOf(entry['epoch']) as Epoch,
      urls: listOf(entry['urls'], urlOf, limits.client_urls_max),
      ...(entry['format'] !== undefined && { format: countOf(entry['format']) }),
      ...(entry['jwt'] === true && { jwt: true as const }),
      ...(entry['peer_urls'] !== undefined && { peer_urls: listOf(entry['peer_urls'], urlOf, limits.client_urls_max) }),
    };
  });

export function readHash(value: Value): StateHash {
  const body = mapOf(value);
  // -1 means no compaction.
  const compact_revision = body['compact_revision'] === -1 ? -1 : countOf(body['compact_revision']);
  const keys = { revision: countOf(body['revision']), compact_revision, hash: countOf(body['hash']) };
  if (body['auth'] === undefined) return keys;
  const auth = mapOf(body['auth']);
  return { ...keys, auth: { index: countOf(auth['index']), hash: countOf(auth['hash']) } };
}

export function readBackupReport(value: Value): BackupReport {
  const body = mapOf(value);
  return {
    // A phase of a later version is not waited for.
    phase: BACKUP_PHASES.find((each) => each === body['phase']) ?? 'idle',
    is_leader: body['is_leader'] === true,
    age_ms: body['age_ms'] === null ? null : countOf(body['age_ms']),
    stamp_ms: countOf(body['stamp_ms']),
  };
}

function urlOf(value: Value): string {
  if (typeof value === 'string' && value.length <= limits.client_url_length_max) return value;
  return refuse('URL', `at most ${limits.client_url_length_max} characters`, value);
}

export function readPull(value: Value): PullRequest {
  const body = mapOf(value);
  return { question: countOf(body['question']), id: textOf(body['id']), number: countOf(body['number']) };
}

export function readPiece(value: Value): PullResponse {
  const body = mapOf(value);
  return { question: countOf(body['question']), bytes: body['bytes'] === null ? null : bytes(body['bytes'], 'piece') };
}
