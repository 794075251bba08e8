/** The rows of docs/reference/limits.md for users and roles. */

const REFUSED = 'InvalidArgument';

export const authRows = {
  auth_name_bytes_max: ['the name of a user or a role', REFUSED],
  password_bytes_max: ['a new password', REFUSED],
  bcrypt_cost_min: ['the lowest cost of a password hash', REFUSED],
  bcrypt_cost_max: [
    'the highest cost of a password hash',
    'InvalidArgument. A restored user whose hash has a higher cost needs a new password',
  ],
  bcrypt_waiting_max: ['passwords that wait to be hashed or compared at one member', '`etcdserver: too many requests`'],
  tokens_remembered_max: [
    'tokens whose last use a member remembers',
    'the member forgets the older half. Those tokens keep their original expiry time',
  ],
} as const;
