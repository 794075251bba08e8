/** The rows of docs/reference/limits.md for users and roles. */
import { ELSEWHERE } from './limits-format.js';

export const authRows = {
  auth_name_bytes_max: ['the name of a user or a role', 'InvalidArgument'],
  password_bytes_max: ELSEWHERE,
  bcrypt_cost_min: ELSEWHERE,
  bcrypt_cost_max: ELSEWHERE,
  bcrypt_waiting_max: ['passwords that wait to be hashed or compared at one member', '`etcdserver: too many requests`'],
  tokens_remembered_max: [
    'tokens whose last use a member remembers',
    'the member forgets the older half. Those tokens keep their original expiry time',
  ],
} as const;
