/** The commands of `quorate`, and what their help shows. */
import type { Given, Options } from '../server/config/config.js';
import type { Example } from '../server/config/help-page.js';

export interface Program {
  readonly options: Options;
  /** Runs the command, and returns the exit code. */
  readonly run: (given: Given, words: readonly string[]) => Promise<number>;
}

export interface Subcommand {
  readonly description: string;
  readonly argument?: string;
  readonly examples: readonly Example[];
  /** The flags that the help lists first. */
  readonly essential: readonly string[];
  /** Loading all commands would slow every start. */
  readonly load: () => Promise<Program>;
}

export const commands: Readonly<Record<string, Subcommand>> = {
  up: {
    description: 'Start a local cluster and its NATS server, in the foreground',
    examples: [
      ['Start three nodes, with their data in ./data', ''],
      ['Start one node that also serves etcd clients', '--nodes 1 --listen-client-urls http://127.0.0.1:2379'],
      ['Use a NATS server that is already running', '--servers nats://127.0.0.1:4222'],
    ],
    essential: ['nodes', 'data-dir', 'servers', 'listen-client-urls'],
    load: async () => {
      const { up, upOptions } = await import('./up/up.js');
      return { options: upOptions, run: up };
    },
  },
  init: {
    description: 'Write the configuration, keys and users of a production cluster into a folder, or change them',
    argument: '<folder>',
    examples: [
      [
        'For your NATS servers, with a user for one application',
        'prod --initial-members n1,n2,n3 --servers nats://a,nats://b,nats://c --apps orders',
      ],
      [
        'For nodes that run their own NATS servers',
        'prod --initial-cluster n1=https://a:2380,n2=https://b:2380,n3=https://c:2380',
      ],
      ['Later, add an application', 'prod --add-app billing'],
      ['Give it a new password, and keep the old one valid for now', 'prod --new-password billing'],
      ['Keep every change for a week, for point-in-time restore', 'prod --archive 7d'],
      ['Renew the certificates for NATS', 'prod --cert certs/{name}.crt --key certs/{name}.key'],
    ],
    essential: ['initial-members', 'servers', 'initial-cluster', 'apps', 'operator'],
    load: async () => {
      const { initOptions } = await import('./init/options.js');
      const { init } = await import('./init/init.js');
      return { options: initOptions, run: init };
    },
  },
  serve: {
    description: 'Run one node',
    examples: [
      ['Start a cluster of one node, on the local NATS server', '--name n1'],
      [
        'Start the first of three nodes, after: (umask 077; openssl rand -hex 32 > peer.key)',
        '--name n1 --initial-members n1,n2,n3 --peer-key-file peer.key',
      ],
      ['Add a node to a running cluster', '--name n4 --join --servers nats://a:4222 --peer-key-file peer.key'],
    ],
    essential: ['name', 'data-dir', 'servers', 'initial-members', 'join', 'peer-key-file', 'listen-client-urls'],
    load: async () => {
      const { serveOptions } = await import('../server/options/node-options.js');
      const { serve } = await import('../server/serve/serve.js');
      return { options: serveOptions, run: (given) => serve(given) };
    },
  },
  pod: {
    description: 'Run one node in a pod of the Helm chart, which sets the flags',
    examples: [
      ['Run the first pod of a StatefulSet', '--name quorate-0 --data-dir /data/quorate-0 --servers nats://nats:4222'],
      [
        'Create the cluster from a backup',
        '--name quorate-0 --servers nats://nats:4222 --restore-file /restore/backup.db',
      ],
    ],
    essential: ['name', 'data-dir', 'servers', 'peer-key-file'],
    load: async () => {
      const { podOptions } = await import('./pod/options.js');
      const { runPod } = await import('./pod/pod.js');
      return { options: podOptions, run: runPod };
    },
  },
  restore: {
    description: "Create a node's data directory from a Quorate or etcd backup, or salvage one",
    argument: '<path...>',
    examples: [
      ['Restore a snapshot file; repeat this for n2 and n3', 'backup.db --name n1 --initial-members n1,n2,n3'],
      [
        'Restore to a point in time, from one or more backup directories',
        '/var/backups/quorate --to-time 2026-12-25T14:05:00Z --name n1',
      ],
      ['Salvage a damaged data directory', 'n1.damaged --name n1 --data-dir n1.quorate'],
      ['Migrate from a stopped etcd', 'default.etcd/member/snap/db --skip-hash-check --bump-revision 0 --name n1'],
    ],
    essential: ['name', 'initial-members', 'data-dir', 'cluster-name', 'peer-key-file', 'auto-peer-key'],
    load: async () => {
      const { restoreOptions } = await import('./restore/options.js');
      const { restore } = await import('./restore/restore.js');
      return { options: restoreOptions, run: restore };
    },
  },
  inspect: {
    description: 'Show a running cluster live in a web page',
    examples: [
      ['Inspect the local cluster at http://127.0.0.1:4280', ''],
      ['Inspect the cluster of a context that quoratectl has saved', '--context prod'],
      ['Inspect another cluster, and allow editing its keys', '--servers nats://a:4222 --keys edit'],
    ],
    essential: ['context', 'servers', 'cluster-name'],
    load: async () => {
      const { inspect, inspectOptions } = await import('../inspector/inspect.js');
      const { contextOptions, withContext } = await import('./inspect-context.js');
      return { options: { ...contextOptions, ...inspectOptions }, run: (given) => inspect(withContext(given)) };
    },
  },
  gateway: {
    description: 'Serve the etcd API from a separate process',
    examples: [
      ['Serve etcd clients on this machine', '--listen-client-urls http://127.0.0.1:2379 --servers nats://a:4222'],
      ['Serve them over TLS', '--listen-client-urls https://10.0.0.5:2379 --cert-file tls.crt --key-file tls.key'],
    ],
    essential: ['listen-client-urls', 'servers', 'cluster-name'],
    load: async () => {
      const { gateway, gatewayOptions } = await import('../server/gateway/gateway.js');
      return { options: gatewayOptions, run: gateway };
    },
  },
  replica: {
    description: 'Keep a local copy of keys that stays readable while the cluster is unreachable',
    examples: [
      ['Replicate two prefixes', '--name shop-17 --prefix /shops/17/ --prefix /common/'],
      [
        'Keep serving all reads for a day without the cluster',
        '--name shop-17 --stale-reads 24h --listen-client-urls http://127.0.0.1:12379',
      ],
    ],
    essential: ['name', 'data-dir', 'prefix', 'servers', 'listen-client-urls'],
    load: async () => {
      const { replicaOptions } = await import('../replica/options.js');
      const { runReplica } = await import('../replica/command.js');
      return { options: replicaOptions, run: runReplica };
    },
  },
  'test-server': {
    description: 'Serve the etcd API from memory, with a clock and faults that your tests control',
    examples: [
      ['Start on free ports, and print them', ''],
      ['Use fixed ports, and repeat an earlier run', '--port 2379 --control-port 2390 --seed 42'],
    ],
    essential: ['port', 'control-port', 'members'],
    load: async () => {
      const { testServerOptions } = await import('../test-kit/test-server/options.js');
      const { testServer } = await import('../test-kit/test-server/test-server.js');
      return { options: testServerOptions, run: testServer };
    },
  },
};

const STARTS = 'up, which starts a local cluster, or serve, which runs one node';

/** Words that people try as a command, and what to suggest instead. */
export const otherNames: ReadonlyMap<string, string> = new Map([
  ...['start', 'run', 'dev'].map((word) => [word, STARTS] as const),
  ...['get', 'put', 'del', 'ls', 'watch', 'export', 'import', 'doctor'].map(
    (word) => [word, `quoratectl ${word}`] as const,
  ),
]);
