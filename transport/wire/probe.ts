/** Probes: requests that ask nothing, and show only whether a member serves a subject. */
import { fromText } from '../../common/base/bytes.js';
import { type ClientLink, LinkError } from '../ports/link.js';
import { headerNames } from './codec.js';

/** [safety] A member that does not know the header refuses the field, and does nothing. */
export const PROBE_BODY = fromText('{"probe":true}');
export const PROBE_HEADERS: ReadonlyMap<string, string> = new Map([[headerNames.probe, 'yes']]);

const ANSWER_WITHIN_MS = 1_000;

/** `unserved`: NATS reports that the subject has no subscriber. Never rejects. */
export const probeService = (
  link: Pick<ClientLink, 'request'>,
  subject: string,
): Promise<'served' | 'unserved' | 'unknown'> =>
  link.request(subject, PROBE_BODY, PROBE_HEADERS, ANSWER_WITHIN_MS).then(
    () => 'served',
    (error: unknown) => (error instanceof LinkError && error.reason === 'noResponders' ? 'unserved' : 'unknown'),
  );
