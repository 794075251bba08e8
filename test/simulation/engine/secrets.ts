/** Hashes of passwords that take virtual time, as bcrypt takes real time, and no CPU time. */
import { hash } from 'node:crypto';
import type { Secrets } from '../../../actors/shared/ports.js';
import type { Clock } from '../../../common/base/clock.js';
import { instantSecrets } from '../../../test-kit/testing/simulated/instant-secrets.js';

/** It has the form of bcrypt's. */
export const hashOf = (password: string): string => `$2b$04$${hash('sha256', password).slice(0, 53)}`;

export function slowSecrets(clock: Clock, drawDelay: () => number): Secrets {
  const later = <T>(result: T): Promise<T> => {
    const delay_ms = drawDelay();
    if (delay_ms === 0) return Promise.resolve(result);
    return new Promise((resolve) => clock.setTimeout(() => resolve(result), delay_ms));
  };
  return {
    ...instantSecrets,
    hash: (password) => later(hashOf(password)),
    compare: (password, given) => later(hashOf(password) === given),
  };
}
