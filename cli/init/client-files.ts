/** What clients need: a context for `quoratectl`, and the options of `connect()` for each application. */
import { join, resolve } from 'node:path';
import { loadYaml } from '../../server/config/config-file.js';
import { resolveOptions } from '../../server/config/config.js';
import { natsAccess } from '../../server/options/nats-options.js';
import { natsOptions } from '../../server/options/node-options.js';
import { hostAndPort } from '../../server/options/own-nats-options.js';
import { peerKeyOf } from '../../server/options/peer-key.js';
import { Secrets } from '../../server/own-nats/secrets.js';
import { APP_INBOX } from '../../server/own-nats/server-config.js';
import { listenAddressOf } from '../../server/process/listen.js';
import { pemOf, readPathOrContent } from '../../transport/nats/access-files.js';
import type { File } from './folder.js';
import { credsOfClient } from './nats-users.js';
import { directories, LOCAL_ETCD_URL, ports } from './options.js';
import type { ClientLogin, Plan } from './plan.js';
import { CONTEXT_FILE } from './scripts.js';

/** Has the names of the options of `connect()`. */
interface NatsLogin {
  readonly servers: readonly string[];
  readonly inboxPrefix: string;
  readonly user?: string;
  readonly password?: string;
  readonly creds?: string;
  readonly tls?: Readonly<Partial<Record<'ca' | 'cert' | 'key', string>>>;
}

/** Nodes with their own servers open a NATS port only if they have a certificate for it. */
export const hasNatsPort = (plan: Plan): boolean => plan.nats !== 'own' || 'cert-file' in plan.flagsFor('');

export function clientFiles(plan: Plan): readonly File[] {
  const appFile = (app: ClientLogin): File => {
    const place = hasNatsPort(plan)
      ? { ...natsLogin(plan, app), clusterName: plan.cluster }
      : { etcdEndpoint: plan.flagsFor('')['listen-client-urls'] ?? LOCAL_ETCD_URL };
    const options = { ...place, username: app.name, userPassword: app.password };
    return { path: `apps/${app.name}.json`, content: `${JSON.stringify(options, null, 2)}\n` };
  };
  const context = { ...contextPlace(plan), 'cluster-name': plan.cluster, user: 'root', password: plan.admin.password };
  return [{ path: CONTEXT_FILE, content: loadYaml().stringify(context, { lineWidth: 0 }) }, ...plan.apps.map(appFile)];
}

function contextPlace(plan: Plan): object {
  if (!hasNatsPort(plan)) return { 'data-dir': join(directories.data, plan.members[0] ?? '') };
  const { servers, inboxPrefix, user, password, creds, tls } = natsLogin(plan, plan.admin);
  return {
    servers: servers.join(),
    'inbox-prefix': inboxPrefix,
    'nats-user': user,
    'nats-password': password,
    'nats-creds': creds,
    cacert: tls?.ca,
    cert: tls?.cert,
    key: tls?.key,
  };
}

function natsLogin(plan: Plan, { name, natsUser, natsPassword, inboxPrefix }: ClientLogin): NatsLogin {
  if (plan.nats === 'own') {
    const hosts = [...plan.peerUrls.values()].map(([url = '']) => listenAddressOf(url).host);
    const servers = hosts.map((host) => `tls://${hostAndPort({ host, port: ports.nats })}`);
    const { appPassword } = new Secrets(peerKeyOf(plan.peerKey, plan.cluster), '', plan.cluster);
    return { servers, inboxPrefix: APP_INBOX, user: 'app', password: appPassword, ...tlsOf(plan, name) };
  }
  const login =
    plan.nats === 'operator'
      ? { creds: resolve(plan.folder, credsOfClient(name)) }
      : { user: natsUser, password: natsPassword };
  return { servers: plan.servers, inboxPrefix, ...login, ...tlsOf(plan, name) };
}

/** It has the content of the files, so that a client needs nothing else. */
function tlsOf(plan: Plan, name: string): Pick<NatsLogin, 'tls'> {
  const values = resolveOptions(natsOptions, { flags: plan.flagsFor(name), environment: {} });
  if (natsAccess(values, plan.servers).tls === undefined) return {};
  const sources = Object.entries({ ca: values.cacert, cert: values.cert, key: values.key });
  const contents = sources.flatMap(([option, file]) => (file ? [[option, pemOf(readPathOrContent(file))]] : []));
  return { tls: Object.fromEntries(contents) as Record<string, string> };
}
