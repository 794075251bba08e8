/** Explains an error of the cluster to the page's user. etcd's texts name neither a limit nor a remedy. */
import type { Connection } from '../../client/connection/connection.js';
import type { QuorateError } from '../../client/index.js';
import { call, createReader, send } from '../../client/operation-call.js';
import { isError, needsLogin } from '../../common/api/errors.js';
import { sizeText } from '../../common/text/amounts.js';
import type { KeyFailure } from './protocol.js';

const readSettings = createReader('maintenance.report', (_, { settings }) => settings);

export async function failureOf(connection: Connection, error: QuorateError): Promise<KeyFailure> {
  const needsUser = needsLogin(error) || isError(error, 'AuthFailed');
  const advice = needsUser
    ? '; restart quorate inspect with --user and the current password'
    : await limitBehind(connection, error);
  const code = needsUser ? 'PermissionDenied' : error.code;
  return { ok: false, code, error: `${error.message}${advice}`, isUnknown: error.maybe_applied };
}

/** Empty if the error is about no limit, or names it itself. */
async function limitBehind(connection: Connection, error: QuorateError): Promise<string> {
  if (isError(error, 'RequestTooLarge'))
    return `; the value and twice the key must fit in ${await sizeLimit(connection, 'max-request-bytes')}`;
  if (isError(error, 'NoSpace'))
    return `; the store has reached ${await sizeLimit(connection, 'quota-backend-bytes')}, so delete keys and compact`;
  return '';
}

async function settingsOfAnyMember(connection: Connection) {
  const { name: member } = await call(connection, 'maintenance.status', {}, undefined);
  return send(connection, { op: 'maintenance.report', body: { try_logins: false } }, { member }, readSettings);
}

/** Only root may read a flag's value. */
async function sizeLimit(connection: Connection, flag: string): Promise<string> {
  const settings = await settingsOfAnyMember(connection).catch(() => []);
  const value = settings.find((setting) => setting.flag === flag)?.value;
  return `the members’ --${flag}${value === undefined ? '' : ` of ${sizeText(Number(value))}`}`;
}
