/** The NATS users of a new cluster, with the permissions of docs/access.md: as a file to include, or for `nsc`. */
import { join } from 'node:path';
import { openSecrets } from '../../server/auth/secrets.js';
import { quoted } from '../../server/config/spellings.js';
import { natsString } from '../../server/nats-server/config.js';
import type { File } from './folder.js';
import type { ClientLogin, Login, Plan } from './plan.js';

export const USERS_FILE = 'quorate-users.conf';

/** The passwords are random and long, so a higher cost would only slow down each login. */
const BCRYPT_COST = 4;

interface NatsUser extends Login {
  readonly publish: readonly string[];
  readonly neverPublish: readonly string[];
  readonly subscribe: readonly string[];
}

/** Within the folder. `nsc` writes these files. */
export const credsOfNode = (name: string): string => join('nodes', name, `${name}.creds`);
export const credsOfClient = (name: string): string => (name === 'admin' ? 'admin.creds' : `apps/${name}.creds`);

function usersOf({ cluster, node, admin, apps }: Plan): readonly NatsUser[] {
  const shared = [`_quorate.${cluster}.>`, `${cluster}.>`];
  const client = (login: ClientLogin, events: string): NatsUser => ({
    ...login,
    publish: [`${cluster}.>`, '$SRV.INFO.quorate'],
    neverPublish: [`${cluster}.events.>`, `${cluster}.beat`],
    subscribe: [`${login.inboxPrefix}.>`, `${cluster}.events.${events}`, `${cluster}.beat`],
  });
  return [
    {
      ...node,
      publish: [...shared, '$SRV.INFO.quorate', '_INBOX.>'],
      neverPublish: [],
      subscribe: [...shared, '$SRV.>'],
    },
    client(admin, '>'),
    ...apps.map((app) => client(app, `%.${app.name}.>`)),
  ];
}

/** One entry of an `accounts` block. A second such block would silently replace the operator's accounts. */
export async function usersFile(plan: Plan): Promise<File> {
  const secrets = openSecrets(null, BCRYPT_COST);
  const own = [`${plan.cluster}.>`, `_quorate.${plan.cluster}.>`, `_INBOX.${plan.cluster}.>`];
  const lines = [
    `# The NATS account of the Quorate cluster "${plan.cluster}". The passwords are bcrypt hashes.`,
    '# Step 3 of docs/running.md shows how to add it to the configuration of a NATS server.',
    `# If these users share an account with yours, deny these subjects to yours: ${listed(own)}`,
    `${natsString(plan.cluster)}: {`,
    '  users: [',
  ];
  for (const user of usersOf(plan)) lines.push(...userEntry(user, await secrets.hash(user.natsPassword)));
  return { path: USERS_FILE, content: [...lines, '  ]', '}', ''].join('\n'), isPublic: true };
}

const listed = (subjects: readonly string[]): string => `[${subjects.map(natsString).join(', ')}]`;

function userEntry({ natsUser, publish, neverPublish, subscribe }: NatsUser, hash: string): readonly string[] {
  const allowed = listed(publish);
  const publishing = neverPublish.length === 0 ? allowed : `{ allow: ${allowed}, deny: ${listed(neverPublish)} }`;
  return [
    '    {',
    `      user: ${natsString(natsUser)}, password: ${natsString(hash)}`,
    '      permissions: {',
    `        publish:   ${publishing}`,
    `        subscribe: ${listed(subscribe)}`,
    '      }',
    '    }',
  ];
}

export function nscCommands(plan: Plan): readonly string[] {
  const account = `--account=${plan.cluster}`;
  const add = ({ natsUser, publish, neverPublish, subscribe }: NatsUser): string => {
    const lists = Object.entries({ 'allow-pub': publish, 'deny-pub': neverPublish, 'allow-sub': subscribe });
    const flags = lists.flatMap(([flag, subjects]) => (subjects.length > 0 ? [`--${flag}`, subjects.join()] : []));
    return `nsc add user ${account} --name=${natsUser} ${flags.map(quoted).join(' ')}`;
  };
  const generate = (user: string, path: string): string =>
    `nsc generate creds ${account} --name=${user} --output-file ${quoted(join(plan.folder, path))}`;
  return [
    `nsc add account --name=${plan.cluster}`,
    ...usersOf(plan).map(add),
    ...plan.members.map((name) => generate(plan.node.natsUser, credsOfNode(name))),
    ...[plan.admin, ...plan.apps].map(({ name, natsUser }) => generate(natsUser, credsOfClient(name))),
    `nsc push ${account}`,
  ];
}
