/** Reads a member's metadata from its `$SRV.INFO` response. */
import { toText } from '../../common/base/bytes.js';

/** Every member of every cluster answers here. */
export const DISCOVERY_SUBJECT = '$SRV.INFO.quorate';

/** Any field may be missing from a response. */
export interface MemberInfo {
  readonly cluster?: string;
  readonly cluster_id?: string;
  readonly member?: string;
}

/** Empty if the response has no readable metadata. */
export function readMemberInfo(data: Uint8Array): MemberInfo {
  try {
    const { metadata } = JSON.parse(toText(data) ?? '') as { metadata?: Record<string, unknown> };
    const fields = Object.entries(metadata ?? {}).filter(([, value]) => typeof value === 'string');
    return Object.fromEntries(fields);
  } catch {
    return {};
  }
}
