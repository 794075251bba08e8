/** The rows of docs/reference/limits.md for users and roles. */

const REFUSED = 'InvalidArgument, with what would be right';

export const authRows = {
  auth_name_bytes_max: ['the name of a user or a role', REFUSED],
  password_bytes_max: ['a new password', REFUSED],
  bcrypt_cost_min: ['the cost of a password hash', REFUSED],
  bcrypt_cost_max: ['the same', 'the same; a user who was restored with such a hash needs a new password'],
  bcrypt_waiting_max: ['passwords that wait to be hashed or compared at one member', '`etcdserver: too many requests`'],
  tokens_remembered_max: ['tokens whose last use a member remembers', 'the older half ends at its signed expiry'],
} as const;
