/** The folder of one node: its configuration, its keys, the systemd unit, and the script that installs them. */
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { isLoopback, isUnspecified } from '../../common/base/hosts.js';
import { loadYaml } from '../../server/config/config-file.js';
import { ConfigError, resolveOptions } from '../../server/config/config.js';
import { etcdApiListeners } from '../../server/options/listeners.js';
import { natsAccess } from '../../server/options/nats-options.js';
import { nodeSettings, serveOptions, type ServeValues } from '../../server/options/node-options.js';
import { hostAndPort, planOwnNats } from '../../server/options/own-nats-options.js';
import { listenAddressOf, socketPathOf } from '../../server/process/listen.js';
import { readPathOrContent } from '../../transport/nats/access-files.js';
import type { File } from './folder.js';
import { credsOfNode } from './nats-users.js';
import { directories, LOCAL_ETCD_URL, ports, tlsFileNames } from './options.js';
import type { Flags, Plan } from './plan.js';
import { installScript, UNIT } from './scripts.js';

export function nodeFiles(plan: Plan, name: string): readonly File[] {
  const flags = nodeFlags(plan, name);
  const values = checked(flags, plan);
  checkListeners(flags, plan, name);
  const copies = Object.entries(tlsFileNames).flatMap(([flag, ending]) => {
    const source = values[flag as keyof typeof tlsFileNames];
    return source === undefined ? [] : [{ flag, path: `${name}-${ending}`, content: readPathOrContent(source) }];
  });
  const named = [
    ...copies.map(({ flag, path }) => [flag, path] as const),
    ...(plan.nats === 'operator' ? [['nats-creds', basename(credsOfNode(name))] as const] : []),
    ['peer-key-file', 'peer.key'] as const,
  ];
  const paths = Object.fromEntries(named.map(([flag, file]) => [flag, join(directories.config, file)]));
  const heading = `# The flags of quorate serve for ${name}. docs/reference/flags.md lists them all.\n`;
  const files = [
    { path: `${name}.yaml`, content: heading + loadYaml().stringify({ ...flags, ...paths }, { lineWidth: 0 }) },
    { path: 'peer.key', content: `${plan.peerKey}\n` },
    ...copies,
    { path: UNIT, content: readFileSync(new URL(`../../../deploy/systemd/${UNIT}`, import.meta.url)) },
    {
      path: 'install.sh',
      content: installScript(
        name,
        named.map(([, file]) => file),
      ),
    },
  ];
  return files.map(({ path, content }) => ({ path: join('nodes', name, path), content }));
}

/** TLS files still have the paths that were given. */
function nodeFlags(plan: Plan, name: string): Flags {
  const given = plan.flagsFor(name);
  const listed = [...plan.peerUrls].flatMap(([member, urls]) => urls.map((url) => `${member}=${url}`));
  const common = {
    name,
    'cluster-name': plan.cluster,
    ...(listed.length > 0 ? { 'initial-cluster': listed.join() } : { 'initial-members': plan.members.join() }),
    'initial-cluster-state': 'new',
    'data-dir': join(directories.data, name),
    'backup-dir': directories.backups,
    'auto-compaction-retention': '1h',
    'listen-metrics-urls': `http://127.0.0.1:${ports.metrics}`,
  };
  if (plan.nats === 'own') {
    // Only clients verify a node's own server.
    const forNode = Object.entries(given).filter(([flag]) => flag !== 'cacert');
    return { ...common, ...ownNatsFlags(plan, name), ...Object.fromEntries(forNode) };
  }
  const login = { 'nats-user': plan.node.natsUser, 'nats-password': plan.node.natsPassword };
  return { ...common, servers: plan.servers.join(), ...(plan.nats === 'passwords' && login), ...given };
}

/** Without a certificate, only the node's own machine reaches its ports for clients. */
function ownNatsFlags(plan: Plan, name: string): Flags {
  const given = plan.flagsFor(name);
  const { host, port } = listenAddressOf(plan.peerUrls.get(name)?.[0] ?? '');
  const anyAddress = host.includes(':') ? '[::]' : '0.0.0.0';
  const peers = { 'listen-peer-urls': `https://${anyAddress}:${port}` };
  if (given['cert-file'] === undefined) return { ...peers, 'listen-client-urls': LOCAL_ETCD_URL };
  const etcdApi = {
    'listen-client-urls': `https://${anyAddress}:${ports.etcd}`,
    'advertise-client-urls': `https://${hostAndPort({ host, port: ports.etcd })}`,
  };
  return {
    ...peers,
    'listen-nats-urls': `tls://${anyAddress}:${ports.nats}`,
    ...(!given['listen-client-urls'] && etcdApi),
  };
}

/** Throws the ConfigError with which the node would refuse to start. */
function checked(flags: Flags, plan: Plan): ServeValues {
  const values = resolveOptions(serveOptions, { flags: { ...flags, 'peer-key-file': 'peer.key' }, environment: {} });
  const settings = nodeSettings(values);
  planOwnNats(values, settings.peer_urls, plan.nats !== 'own');
  etcdApiListeners(values);
  natsAccess(values, values.servers);
  return values;
}

/** A node would notice these mistakes only when it opens its ports. */
function checkListeners(flags: Flags, plan: Plan, name: string): void {
  const taken = new Map<number, string>();
  const other = plan.members.find((member) => member !== name);
  for (const [flag, urls] of Object.entries(flags)) {
    if (!flag.startsWith('listen-')) continue;
    for (const url of urls.split(',')) {
      if (socketPathOf(url) !== undefined) continue;
      const { host, port } = listenAddressOf(url);
      const rival = taken.get(port) ?? flag;
      if (rival !== flag) {
        throw new ConfigError(`${name} would use the port ${port} for both ${rival} and ${flag}: choose another port`);
      }
      taken.set(port, flag);
      const isShared = other !== undefined && plan.flagsFor(other)[flag]?.split(',').includes(url) === true;
      if (isShared && !isLoopback(host) && !isUnspecified(host)) {
        throw new ConfigError(`--${flag}: only one machine can listen at ${url}: use {name} or 0.0.0.0 as the host`);
      }
    }
  }
}
