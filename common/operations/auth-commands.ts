/** The commands that change users and roles. */
import { isBytes } from '../base/realms.js';
import { AUTH_FORMAT, PERMISSION_TYPES, type Permission } from '../auth/accounts.js';
import { bytes, flag, refuse, text } from '../decoding/decode-checks.js';
import { command, tupleOf } from './command.js';

/** The first number in the code of an auth command, and in its digest. */
const AUTH = 6;
const AUTH_DIGEST = 9;

const access = (value: unknown, what: string): Permission['type'] =>
  PERMISSION_TYPES.find((each) => each === value) ?? refuse(what, PERMISSION_TYPES.join(', '), value);

type Checks<Fields> = { readonly [Name in keyof Fields]: (value: unknown, what: string) => Fields[Name] };

function change<Type extends string, Fields extends object>(type: Type, kind: number, checks: Checks<Fields>) {
  // [safety] A hash is no part of the digest: each attempt draws another salt.
  const digested = Object.keys(checks).filter((name) => name !== 'hash') as (keyof Fields)[];
  return command(type, {
    tuple: tupleOf<Fields>([AUTH, kind], type, checks),
    format: AUTH_FORMAT,
    needs: 'root',
    digest: (fields, digest) =>
      digested
        .map((name): unknown => fields[name])
        .reduce<typeof digest>(
          (sum, value) => (isBytes(value) ? sum.bytes(value) : sum.text(String(value))),
          digest.number(AUTH_DIGEST).number(kind),
        ),
  });
}

export const authCommands = [
  change('auth.enable', 0, {}),
  change('auth.disable', 1, {}),
  change('auth.useradd', 2, { name: text, hash: text, no_password: flag }),
  change('auth.userdelete', 3, { name: text }),
  change('auth.userchangepassword', 4, { name: text, hash: text }),
  change('auth.usergrantrole', 5, { name: text, role: text }),
  change('auth.userrevokerole', 6, { name: text, role: text }),
  change('auth.roleadd', 7, { name: text }),
  change('auth.roledelete', 8, { role: text }),
  change('auth.rolegrantpermission', 9, { role: text, access, key: bytes, range_end: bytes }),
  change('auth.rolerevokepermission', 10, { role: text, key: bytes, range_end: bytes }),
] as const;
