/** The flags for users and roles. */
import { limits } from '../../common/limits.js';
import type { Options } from '../config/config.js';
import { anyText, wholeNumber } from '../config/flag-types.js';

const DAY_S = 86_400;

export const authOptions = {
  'auth-token-ttl': {
    help: 'seconds after which an unused token ends',
    kind: wholeNumber(1, 365 * DAY_S, 'seconds'),
    preset: DAY_S,
  },
  'bcrypt-cost': {
    help: 'cost of new password hashes',
    kind: wholeNumber(limits.bcrypt_cost_min, limits.bcrypt_cost_max),
    preset: 10,
  },
  'auth-token': {
    help: 'simple (the default), or jwt,sign-method=METHOD,priv-key=FILE,pub-key=FILE,ttl=5m (docs/access.md)',
    kind: { ...anyText, secret: () => true },
  },
} satisfies Options;
