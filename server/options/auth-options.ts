/** The flags for users and roles. */
import { limits } from '../../common/limits.js';
import type { Options } from '../config/config.js';
import { textSuchAs, wholeNumber } from '../config/flag-types.js';

const DAY_S = 86_400;

export const authOptions = {
  'auth-token-ttl': {
    help: 'Idle time before a login token expires',
    kind: wholeNumber(1, 365 * DAY_S, 'seconds'),
    preset: DAY_S,
  },
  'bcrypt-cost': {
    help: 'Cost factor for new password hashes',
    kind: wholeNumber(limits.bcrypt_cost_min, limits.bcrypt_cost_max),
    preset: 10,
  },
  'auth-token': {
    help: 'Type of login tokens: simple, or jwt with its options (default: simple)',
    kind: {
      ...textSuchAs('type', 'simple, or jwt,sign-method=METHOD,priv-key=FILE,pub-key=FILE,ttl=5m'),
      secret: () => true,
    },
  },
} satisfies Options;
