/** A lease's id and TTL in each output format. */
import type { GrantResponse } from '../../../client/lease-types.js';
import type { Json, JsonObject } from '../go-format/json.js';
import { field, headerFields, headerShape, idText } from './response-parts.js';

/** As Go's %016x: a negative id has a sign. */
export const leaseHex = (id: bigint): string =>
  id < 0n ? `-${(-id).toString(16).padStart(15, '0')}` : id.toString(16).padStart(16, '0');

/** -1 stays: there is no such lease. */
export const wholeSeconds = (ms: number): number => (ms < 0 ? -1 : Math.trunc(ms / 1_000));

/** A TTL that was granted with a fraction of a second is printed exactly. */
const isFractional = (granted_ms: number): boolean => granted_ms > 0 && granted_ms % 1_000 !== 0;

export const shownSeconds = (ms: number, granted_ms: number): string =>
  String(isFractional(granted_ms) ? ms / 1_000 : wholeSeconds(ms));

/** A fractional TTL gets a second field, in milliseconds. */
export const ttlShape = (name: string, fineName: string, ms: number, granted_ms: number): Record<string, Json> => ({
  [name]: wholeSeconds(ms),
  ...(isFractional(granted_ms) ? { [fineName]: ms } : {}),
});

/** A fractional TTL gets a second line, in milliseconds. */
export const ttlFields = (name: string, ms: number, granted_ms: number): string[] => [
  field(name, wholeSeconds(ms)),
  ...(isFractional(granted_ms) ? [field(`${name}Ms`, ms)] : []),
];

export const leaseJson = ({ header, id, ttlMs }: GrantResponse): JsonObject => ({
  ...headerShape(header),
  ID: id,
  ...ttlShape('TTL', 'TTLMs', ttlMs, ttlMs),
});

export const leaseFields = ({ header, id, ttlMs }: GrantResponse, hex: boolean, granted_ms = ttlMs): string[] => [
  ...headerFields(header, hex),
  field('ID', idText(id, hex)),
  ...ttlFields('TTL', ttlMs, granted_ms),
];

export const leaseMessage = ({ header, id, ttlMs }: GrantResponse): JsonObject => ({
  header: headerShape(header),
  ID: id,
  TTL: wholeSeconds(ttlMs),
});
