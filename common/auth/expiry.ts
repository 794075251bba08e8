/** When the expiry of a certificate is due a warning, or is critical. The alert rules have the same thresholds. */
import { DAY_MS } from '../text/durations.js';

const WARNING_MS = 14 * DAY_MS;
/** Issuers of short-lived certificates renew them when a third or more is left. */
const WARNING_SHARE_OF_LIFETIME = 1 / 4;
const CRITICAL_MS = 2 * DAY_MS;
const CRITICAL_SHARE_OF_LIFETIME = 1 / 8;

export const isWarningDue = (left_ms: number, lifetime_ms: number): boolean =>
  left_ms < Math.min(WARNING_MS, lifetime_ms * WARNING_SHARE_OF_LIFETIME);

export const isCritical = (left_ms: number, lifetime_ms: number): boolean =>
  left_ms < Math.min(CRITICAL_MS, lifetime_ms * CRITICAL_SHARE_OF_LIFETIME);
