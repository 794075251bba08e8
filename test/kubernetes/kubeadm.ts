/** Lets kubeadm write certificates and static pods for three hosts, and takes the command lines from them. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { Endpoint } from './endpoint.js';

export const hosts = [1, 2, 3].map((n) => ({ name: `control-${n}.example.test`, address: `192.0.2.${n}` }));
export type Host = (typeof hosts)[number];

export const folderOf = (directory: string, host: Host): string => join(directory, host.name);

function configuration(folder: string, host: Host, version: string): string {
  const apiVersion = 'kubeadm.k8s.io/v1beta4';
  const documents = [
    {
      apiVersion,
      kind: 'InitConfiguration',
      localAPIEndpoint: { advertiseAddress: host.address },
      nodeRegistration: { name: host.name, criSocket: `unix://${folder}/unused.sock` },
    },
    {
      apiVersion,
      kind: 'ClusterConfiguration',
      kubernetesVersion: version,
      certificatesDir: join(folder, 'pki'),
      etcd: { local: { dataDir: join(folder, 'data') } },
    },
  ];
  return documents.map((each) => JSON.stringify(each)).join('\n---\n');
}

/** Each host gets certificates of its own, from the first host's authority. Only the first has a control plane. */
export function runKubeadm(directory: string): string {
  const kubeadm = join(directory, 'bin', 'kubeadm');
  const version = execFileSync(kubeadm, ['version', '--output=short'], { encoding: 'utf8' }).trim();
  let authority: string | undefined;
  for (const host of hosts) {
    const folder = folderOf(directory, host);
    mkdirSync(join(folder, 'manifests'), { recursive: true });
    writeFileSync(join(folder, 'kubeadm.yaml'), configuration(folder, host, version));
    // Only a dry run writes manifests elsewhere than to /etc/kubernetes.
    const env = { ...process.env, KUBEADM_INIT_DRYRUN_DIR: join(folder, 'manifests') };
    const phase = (...words: string[]) =>
      execFileSync(kubeadm, ['init', 'phase', ...words, '--config=kubeadm.yaml'], { cwd: folder, env, stdio: 'pipe' });
    if (authority === undefined) {
      authority = join(folder, 'pki', 'etcd');
      phase('certs', 'all');
      phase('kubeconfig', 'all', `--kubeconfig-dir=${folder}`);
      phase('control-plane', 'all', '--dry-run');
    } else {
      for (const file of ['ca.crt', 'ca.key']) cpSync(join(authority, file), join(folder, 'pki', 'etcd', file));
      phase('certs', 'etcd-server');
      phase('certs', 'etcd-peer');
    }
    phase('etcd', 'local', '--dry-run');
  }
  return version;
}

/** The command of a static pod, with `changes` in place of the flags of the same names. */
export function commandOf(folder: string, pod: string, changes: Readonly<Record<string, string>> = {}): string[] {
  const manifest = readFileSync(join(folder, 'manifests', `${pod}.yaml`), 'utf8');
  const { spec } = parse(manifest) as { spec: { containers: [{ command: string[] }] } };
  return [
    ...spec.containers[0].command
      .filter((word) => !Object.keys(changes).some((name) => word.startsWith(`--${name}=`)))
      .map((word) => word.replace('=/etc/kubernetes/', `=${folder}/`)),
    ...Object.entries(changes).map(([name, value]) => `--${name}=${value}`),
  ];
}

export function adminOf(folder: string): Endpoint {
  const { clusters, users } = parse(readFileSync(join(folder, 'super-admin.conf'), 'utf8')) as {
    clusters: [{ cluster: Record<string, string> }];
    users: [{ user: Record<string, string> }];
  };
  const fields = { ...clusters[0].cluster, ...users[0].user };
  const bytes = (name: string) => Buffer.from(fields[`${name}-data`] ?? '', 'base64');
  const credentials = {
    ca: bytes('certificate-authority'),
    cert: bytes('client-certificate'),
    key: bytes('client-key'),
  };
  return new Endpoint(fields['server'] ?? '', credentials);
}
