/** etcd's flags for the time from which a request is logged as slow. */
import type { SlowThresholds } from '../../actors/shared/ports.js';
import { DEFAULT_THRESHOLDS } from '../../actors/shared/services/request-log.js';
import type { Option, Options, Values } from '../config/config.js';
import { readDurationMs } from '../config/spellings.js';

const { apply_ms, request_ms } = DEFAULT_THRESHOLDS;

const threshold = (help: string): Option<number> => ({
  help,
  kind: {
    placeholder: 'duration',
    takes: 'a duration such as 500ms or 2s, or 0 for the default',
    read: readDurationMs,
  },
});

export const slowRequestOptions = {
  'warning-unary-request-duration': threshold(`Log requests that take longer in all (default: ${request_ms}ms)`),
  'warning-apply-duration': threshold(`Log requests that take longer to apply or read (default: ${apply_ms}ms)`),
  'experimental-warning-unary-request-duration': threshold('Older name of --warning-unary-request-duration'),
  'experimental-warning-apply-duration': threshold('Older name of --warning-apply-duration'),
} satisfies Options;

export const slowThresholds = (values: Values<typeof slowRequestOptions>): SlowThresholds => ({
  apply_ms: values['warning-apply-duration'] || values['experimental-warning-apply-duration'] || apply_ms,
  request_ms:
    values['warning-unary-request-duration'] || values['experimental-warning-unary-request-duration'] || request_ms,
});
