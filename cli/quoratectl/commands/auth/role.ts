/** `role add | delete | get | list | grant-permission | revoke-permission`. */
import type { Command } from 'commander';
import { PERMISSION_TYPES } from '../../../../common/auth/accounts.js';
import { EMPTY, fromText, NUL, prefixEnd } from '../../../../common/base/bytes.js';
import { omitEmpty } from '../../go-format/json.js';
import { quoteText } from '../../go-format/quote.js';
import { headerFields } from '../../output/response-parts.js';
import { defineCommand, defineGroup, type Run } from '../../command-context.js';
import { badArguments, emptyPrefix, usageWithExample } from '../../command-error.js';
import { boolFlag } from '../../command-line/flags.js';
import { lineFrom, rangeText, roleOutput } from './role-output.js';
import { authOutput, changeOutput, expectWords } from './shared.js';

interface RangeFlags {
  readonly prefix: boolean;
  readonly fromKey: boolean;
}

const withRangeFlags = (command: Command): Command =>
  command
    .addOption(boolFlag('--prefix', false, 'Cover all keys that start with <key>'))
    .addOption(boolFlag('--from-key', false, 'Cover <key> and all keys after it in byte order'));

export const roleCommand = (): Command =>
  defineGroup('role', 'Manage roles and their permissions')
    .addCommand(defineCommand('add', 'Create a role with no permissions', add).usage('<role>'))
    .addCommand(
      defineCommand('delete', 'Delete a role, and revoke it from its users', remove, ['roles']).usage('<role>'),
    )
    .addCommand(defineCommand('get', "Show a role's permissions", get, ['roles']).usage('<role>'))
    .addCommand(defineCommand('list', 'List the names of all roles', list))
    .addCommand(
      withRangeFlags(
        defineCommand('grant-permission', 'Give a role access to keys', grant, ['roles', 'permissionTypes', 'keys']),
      ).usage('<role> <read|write|readwrite> <key> [range-end]'),
    )
    .addCommand(
      withRangeFlags(
        defineCommand('revoke-permission', 'Withdraw access to keys from a role', revoke, ['roles', 'keys']),
      ).usage('<role> <key> [range-end]'),
    );

function nameIn(words: readonly string[], command: string): string {
  expectWords(words, 1, `role ${command} command requires role name as its argument`, `role ${command} shop`);
  return words[0] ?? '';
}

const add: Run<unknown> = async (context, words) => {
  const name = nameIn(words, 'add');
  const response = await (await context.client()).auth.roleAdd(name);
  await context.print(changeOutput('RoleAdd', `Role ${name} created`), response);
};

const remove: Run<unknown> = async (context, words) => {
  const name = nameIn(words, 'delete');
  const response = await (await context.client()).auth.roleDelete(name);
  await context.print(changeOutput('RoleDelete', `Role ${name} deleted`), response);
};

const get: Run<unknown> = async (context, words) => {
  const name = nameIn(words, 'get');
  await context.print(roleOutput(name), await (await context.client()).auth.roleGet(name));
};

const list: Run<unknown> = async (context, words) => {
  expectWords(words, 0, 'role list command requires no arguments', 'role list');
  const response = await (await context.client()).auth.roleList();
  const output = authOutput<typeof response>(
    'RoleList',
    ({ roles }) => roles,
    ({ roles }) => omitEmpty({ roles }),
  );
  const names = ['"Roles" :', ...response.roles.map(quoteText)].join(' ');
  await context.print({ ...output, fields: ({ header }, hex) => [...headerFields(header, hex), names] }, response);
};

/** An empty key means the smallest key. [safety] Unlike etcdctl, this rejects extra words as likely mistakes. */
function rangeIn(words: readonly string[], { prefix, fromKey }: RangeFlags) {
  const [first = '', end, ...more] = words;
  const key = first === '' ? NUL : fromText(first);
  if (end !== undefined && (prefix || fromKey)) {
    throw badArguments(`unexpected endkey argument with --${prefix ? 'prefix' : 'from-key'} flag`);
  }
  if (prefix && fromKey) throw badArguments('--from-key and --prefix flags are mutually exclusive');
  if (more.length > 0)
    throw badArguments(`${quoteText(more[0] ?? '')} is one argument too many; specify one range at a time`);
  if (prefix) return { key, rangeEnd: first === '' ? NUL : prefixEnd(key) };
  if (fromKey) return { key, rangeEnd: NUL };
  return { key, rangeEnd: end === undefined ? EMPTY : fromText(end) };
}

const grant: Run<RangeFlags> = async (context, [name = '', given = '', ...keys], flags) => {
  if (keys.length === 0) {
    const message = 'role grant command requires role name, permission type, and key [endkey] as its argument';
    throw usageWithExample(message, 'read, write or readwrite', 'role grant-permission shop readwrite /shop/ --prefix');
  }
  const type = PERMISSION_TYPES.find((each) => each === given.toLowerCase());
  if (type === undefined) throw badArguments(`invalid permission type: ${given}; it must be read, write or readwrite`);
  const { key, rangeEnd } = rangeIn(keys, flags);
  if (flags.prefix && keys[0] === '') throw emptyPrefix('grant');
  if (keys[0] === '' && keys.length > 1) throw badArguments('the first key of the range is empty; name it');
  const response = await (await context.client()).auth.roleGrantPermission(name, key, type, { rangeEnd });
  await context.print(changeOutput('RoleGrantPermission', `Role ${name} updated`), response);
};

const revoke: Run<RangeFlags> = async (context, [name = '', ...keys], flags) => {
  if (keys.length === 0) {
    const message = 'role revoke-permission command requires role name and key [endkey] as its argument';
    throw usageWithExample(message, 'the range as it was granted', 'role revoke-permission shop /shop/ --prefix');
  }
  const { key, rangeEnd } = rangeIn(keys, flags);
  const response = await (await context.client()).auth.roleRevokePermission(name, key, { rangeEnd });
  const typed = fromText(keys[0] ?? '');
  const what = rangeEnd.length === 0 ? ['key ', typed] : ['range ', rangeText(typed, rangeEnd)];
  const line = lineFrom('Permission of ', ...what, ` is revoked from role ${name}`);
  await context.print(changeOutput('RoleRevokePermission', line), response);
};
