/** [safety] A replica has no users. It serves keys of a cluster with auth only if a flag allows that explicitly. */
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { needsLogin } from '../common/api/errors.js';
import { ANONYMOUS } from '../common/api/principal.js';
import { textOfFile } from '../common/base/file-text.js';
import { limits } from '../common/limits.js';
import { FileDisk } from '../store/engine/file-disk.js';
import { replaceFile } from '../store/engine/replace-file.js';
import type { ClusterPort } from '../transport/etcd-api/cluster-port.js';
import { ConfigError, required } from '../server/config/config.js';
import { withoutLineEnd } from '../server/config/spellings.js';
import { type EtcdApiListener, etcdApiListeners } from '../server/options/listeners.js';
import { pause } from '../server/system/clock.js';
import { errorText } from '../server/errors/error-text.js';
import type { Replica } from './core/replica.js';
import { replicaOptions, type ReplicaValues } from './options.js';

const CHECK_MS = 500;
const LIST = { op: 'cluster.list', body: { linearizable: false } } as const;
const ALL_FLAGS = '--user, --password-file and --allow-anonymous-reads';
/** This file in the data directory records that auth was enabled, because a replica that starts cut off cannot ask. */
const MARK = 'auth-enabled';

const refusal = (why: string, flags: string): ConfigError =>
  new ConfigError(
    `${why}, but a replica has no users: anyone who reaches it can read its keys. To accept that, pass ${flags}`,
  );

/** Resolves to the login with which the replica copies. Throws a ConfigError if the replica may not start. */
export async function checkedLogin(values: ReplicaValues, directory: string) {
  const { user, 'password-file': given, 'allow-anonymous-reads': isAllowed } = values;
  const mark = join(directory, MARK);
  if (user === undefined && given === undefined) {
    if (isAllowed || !hasMark(directory)) return undefined;
    throw refusal('the cluster had auth enabled', `${ALL_FLAGS}. If auth is now disabled, delete ${mark}`);
  }
  const username = required('user', user, replicaOptions.user.kind);
  const file = required('password-file', given, replicaOptions['password-file'].kind);
  if (!isAllowed) throw refusal('--user replicates keys that are protected by auth', '--allow-anonymous-reads');
  const password = passwordReader(file);
  await writeMark(directory);
  return { username, password };
}

/** The listeners of the etcd API. Throws a ConfigError if one would serve other machines without a flag for that. */
export function replicaListeners(values: ReplicaValues): readonly EtcdApiListener[] | null {
  const listeners = etcdApiListeners(values);
  const open = listeners?.find(({ needsUsers }) => needsUsers);
  if (open === undefined) return listeners;
  throw new ConfigError(
    `anyone who reaches ${open.url} could read and write, because a replica has no users. Require client ` +
      'certificates with --trusted-ca-file. On a trusted network, add --insecure-listen',
  );
}

/** Each login reads the file again. While the file gives no password, the last password is used. */
function passwordReader(file: string): () => string {
  let password = readPassword(file);
  return () => {
    try {
      password = readPassword(file);
    } catch {
      // The file may be in the middle of its replacement.
    }
    return password;
  };
}

function readPassword(file: string): string {
  try {
    const password = withoutLineEnd(textOfFile(readFileSync(file)));
    if (password === '') throw new Error('it is empty');
    if (password.includes('\0')) throw new Error('it has a NUL byte, as UTF-16 has; save it as UTF-8');
    return password;
  } catch (error) {
    throw new ConfigError(`--password-file: cannot read a password from ${JSON.stringify(file)}: ${errorText(error)}`);
  }
}

const hasMark = (directory: string): boolean =>
  statSync(join(directory, MARK), { throwIfNoEntry: false }) !== undefined;

const writeMark = (directory: string): Promise<void> => replaceFile(new FileDisk(directory), MARK, '');

/** Rejects once the cluster has auth enabled. A replica without a login then stops following. */
export async function refuseAuth(replica: Replica, cluster: ClusterPort, directory: string): Promise<never> {
  const requiresLogin = (): Promise<boolean> =>
    cluster
      .request(LIST, { principal: ANONYMOUS, timeout_ms: limits.request_timeout_ms })
      .then(() => false, needsLogin);
  while (replica.status().state === 'following' || !(await requiresLogin())) await pause(CHECK_MS);
  await writeMark(directory);
  throw refusal('the cluster has auth enabled', ALL_FLAGS);
}
