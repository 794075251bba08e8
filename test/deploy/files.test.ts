/** The deployment and monitoring files match this build's flags, metrics and behaviour. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { parse } from 'yaml';
import { newCounts } from '../../actors/shared/services/metric-counters.js';
import type { NodeSettings } from '../../actors/shared/ports.js';
import { resolveOptions } from '../../server/config/config.js';
import { etcdApiListeners } from '../../server/options/listeners.js';
import { exitCodes } from '../../server/errors/exit-codes.js';
import { version } from '../../server/system/version.js';
import { replicaMetrics } from '../../replica/pages.js';
import { RequestQueue } from '../../common/overload/request-queue.js';
import { realClock } from '../../server/system/clock.js';
import { createExposition, allMetrics } from '../../server/metrics/exposition.js';
import { nodeSettings, serveOptions } from '../../server/options/node-options.js';
import { stillSigns } from '../../test-kit/testing/simulated/still-vitals.js';

const root = process.cwd();
const folder = join(root, 'deploy');
const read = (path: string): string => readFileSync(join(folder, path), 'utf8');

/** Checked as the program itself checks them: unknown flags, values, and what values must be to one another. */
function settingsOf(words: readonly string[], configFile?: string) {
  assert.equal(words[0], 'serve');
  const flags: Record<string, string> = {};
  for (const word of words.slice(1)) {
    const [, flag = '', text = 'true'] = /^--([a-z-]+)(?:=(.+))?$/.exec(word) ?? [];
    assert.ok(flag in serveOptions, `no flag of quorate serve: ${word}`);
    flags[flag] = text;
  }
  if (configFile !== undefined) flags['config-file'] = configFile;
  const values = resolveOptions(serveOptions, { flags, environment: {} });
  const port = Number(new URL(values['listen-metrics-urls']?.[0] ?? 'http://none:1').port);
  const settings = nodeSettings(values);
  assert.equal(settings.auto_compaction.mode, 'periodic', 'without compaction, the store fills up');
  return { values, settings, port };
}

/** Removes the marks from the optional lines that enable the etcd API. */
const unmarked = (text: string): string => text.replace(/#: /g, '');

describe('compose.yaml', () => {
  interface Service {
    readonly command: readonly string[];
    readonly volumes: readonly string[];
    readonly ports?: readonly string[];
    readonly secrets?: readonly string[];
    readonly profiles?: readonly string[];
    readonly restart: string;
    readonly healthcheck: { readonly test: readonly string[] };
    readonly pull_policy?: string;
    readonly build?: { readonly context: string; readonly dockerfile: string };
  }
  const compose = parse(read('compose.yaml').replace(/\$\{\w+:-(\w+)\}/g, '$1'), { merge: true }) as {
    readonly services: Readonly<Record<string, Service>>;
    readonly volumes: Readonly<Record<string, unknown>>;
    readonly secrets: Readonly<Record<string, unknown>>;
  };
  const nodes = Object.entries(compose.services);

  for (const [name, service] of nodes) {
    test(`${name} takes its flags, has its volume and its key, and is checked where it listens`, () => {
      const { values, settings, port } = settingsOf(service.command);
      assert.equal(settings.name, name);
      const first = nodes.filter(([, { profiles }]) => profiles === undefined).map(([each]) => each);
      assert.deepEqual([settings.initial_members, settings.join], [first.includes(name) ? first : [], true]);
      assert.deepEqual(settings.peer_urls, [`https://${name}:2380`]);
      assert.deepEqual(service.volumes, [`${name}:/data`, `backups:${values['backup-dir']}`]);
      assert.ok(name in compose.volumes && values['data-dir']?.startsWith('/data/') === true);
      assert.deepEqual(service.secrets, Object.keys(compose.secrets));
      // Docker leaves what ended with 0 down after a restart of the machine where it restarts on failure alone.
      assert.equal(service.restart, 'unless-stopped');
      assert.equal(values['peer-key-file'], `/run/secrets/${service.secrets?.[0]}`);
      // Without TLS, so that only this machine and the network of the file reach it.
      assert.deepEqual(
        etcdApiListeners(values)?.map(({ url }) => url),
        ['http://0.0.0.0:2379'],
      );
      assert.deepEqual(settings.client_urls, [`http://${name}:2379`]);
      const published = service.ports?.map((each) => /^127\.0\.0\.1:\d+:(\d+)$/.exec(each)?.[1]);
      assert.deepEqual(published, ['2379', String(port), '4222']);
      assert.match(service.healthcheck.test.join(' '), new RegExp(`http://127.0.0.1:${port}/readyz`));
    });
  }

  test('one node builds the image, and none pulls one of that name', () => {
    const builds = nodes.flatMap(([, { build }]) => build ?? []);
    assert.deepEqual(
      builds.map(({ context, dockerfile }) => existsSync(join(folder, context, dockerfile))),
      [true],
    );
    for (const [name, { pull_policy }] of nodes) assert.equal(pull_policy, 'never', name);
  });
});

describe('systemd and Docker', () => {
  const unit = read('systemd/quorate@.service');
  const valueOf = (key: string): string => new RegExp(`^${key}=(.*)$`, 'm').exec(unit)?.[1] ?? '';

  test('the unit starts a node with the example’s flags, and not again on damaged data', () => {
    const [program, ...words] = valueOf('ExecStart').replaceAll('%i', 'n1').split(' ');
    assert.equal(program, '/usr/local/bin/quorate');
    assert.ok(words.includes('--config-file=/etc/quorate/n1.yaml'));
    const { settings, values } = settingsOf(words, join(folder, 'systemd', 'example.yaml'));
    assert.equal(settings.initial_members.length, 3);
    assert.equal(values['data-dir'], `/var/lib/${valueOf('StateDirectory').replace(/%i .*/, 'n1')}`);
    assert.equal(valueOf('RestartPreventExitStatus'), `${exitCodes.damaged} ${exitCodes.removed}`);
    assert.deepEqual([valueOf('Restart'), valueOf('StartLimitIntervalSec')], ['always', '0']);
    assert.equal(valueOf('ReadWritePaths'), `-${values['backup-dir']}`);
    assert.equal(valueOf('KillSignal'), 'SIGTERM');
  });

  test('the example for three machines lists three members with their own NATS servers', () => {
    const { settings, values } = settingsOf(['serve', '--name=n2'], join(folder, 'systemd', 'three-machines.yaml'));
    assert.deepEqual(settings.initial_members, ['n1', 'n2', 'n3']);
    assert.ok(values['listen-peer-urls']);
    assert.equal(valueOf('ReadWritePaths'), `-${values['backup-dir']}`);
  });

  test('the example serves the etcd API, with TLS, once its marks are taken away', () => {
    const flags = parse(unmarked(read('systemd/example.yaml'))) as Readonly<Record<string, string>>;
    for (const flag of Object.keys(flags)) assert.ok(flag in serveOptions, flag);
    assert.match(flags['listen-client-urls'] ?? '', /^https:.*:2379$/);
    assert.ok(flags['cert-file'] && flags['key-file'] && flags['trusted-ca-file']);
  });

  test('the image is made of what there is, without what is secret', () => {
    assert.ok(read('Dockerfile').includes(`ARG VERSION=${version}\n`), 'it names the tarball of this version');
    const [, ...kept] = read('Dockerfile.dockerignore').trim().split('\n');
    for (const line of kept.filter((each) => each.startsWith('!') && !each.includes('*')))
      assert.ok(existsSync(join(root, line.slice(1))), line);
    assert.ok(kept.includes('deploy/peer.key'), 'a key beside compose.yaml is not baked in');
  });
});

test('the schemas of the etcd API ship with the package', () => {
  const proto = 'transport/etcd-api/proto';
  assert.ok(existsSync(join(root, proto, 'rpc.proto')));
  const { files } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { files: readonly string[] };
  assert.ok(files.includes(`${proto}/`));
});

describe('alerts and dashboard', () => {
  /** The name and the labels of every metric that this build exports. */
  const exported = (async () => {
    const known = new Map<string, readonly string[]>();
    for (const { name, type, labels } of [...allMetrics, ...replicaMetrics]) {
      if (type !== 'histogram') known.set(name, labels);
      else for (const part of ['bucket', 'sum', 'count']) known.set(`${name}_${part}`, [...labels, 'le']);
    }
    const view = {
      settings: {} as NodeSettings,
      stats: null,
      counts: newCounts(),
      signs: stillSigns,
      grpc: [],
      queue: new RequestQueue(realClock).status,
      links: [],
    };
    const rest = {
      log_written_bytes: 0,
      health: { success: 0, failures: 0, checks: [] },
      descriptors: null,
      now_ms: 0,
    };
    const [clientApi, peers] = [
      { served: new Map(), streams_opened: 0, misdirected: 0 },
      { members: new Map(), heartbeats_unsent: 0 },
    ];
    const settings = { version: '0.0.0', quota_bytes: 0 } as NodeSettings;
    const text = await createExposition(() => ({ ...view, ...rest, clientApi, peers, settings })).text();
    for (const [, name = ''] of text.matchAll(/^# TYPE ((?:process|nodejs)_\S+)/gm)) known.set(name, []);
    return known;
  })();

  async function checkQuery(query: string, where: string): Promise<void> {
    const known = await exported;
    const names = [...query.matchAll(/\b((?:etcd|os|quorate|process|nodejs)_[a-z0-9_]+)(?:\{([^}]*)\})?/g)];
    assert.ok(names.length > 0 || /\bup\{job=/.test(query), `${where}: ${query}`);
    for (const [, name = '', matchers = ''] of names) {
      const labels = known.get(name);
      assert.ok(labels !== undefined, `${where}: ${name} is not exported`);
      for (const [, label = ''] of matchers.matchAll(/(\w+)[!=]~?"/g)) {
        assert.ok(['job', 'instance', ...labels].includes(label), `${where}: ${name} has no label ${label}`);
      }
    }
    for (const [open, close] of ['()', '{}', '[]']) {
      assert.equal(query.split(open ?? '').length, query.split(close ?? '').length, `${where}: ${query}`);
    }
  }

  test('every alert asks for what is exported, and says what it means', async () => {
    const { groups } = parse(read('prometheus/alerts.yaml')) as {
      readonly groups: readonly {
        readonly rules: readonly {
          readonly alert: string;
          readonly expr: string;
          readonly labels: { readonly severity: string };
          readonly annotations: { readonly summary: string; readonly description: string };
        }[];
      }[];
    };
    const rules = groups.flatMap((group) => group.rules);
    assert.equal(new Set(rules.map(({ alert }) => alert)).size, rules.length);
    for (const { alert, expr, labels, annotations } of rules) {
      await checkQuery(expr, alert);
      // An etcd in the same Prometheus has metrics of the same names.
      assert.doesNotMatch(expr, /\b(etcd|os|quorate)_\w+\b(?!\{job="quorate(-replica)?")/, alert);
      assert.match(labels.severity, /^(warning|critical)$/, alert);
      assert.ok(annotations.summary.length > 10 && annotations.description.length > 10, alert);
    }
    const wanted = [/has_leader/, /fsync/, /quota/, /up\{/, /slow_consumers/, /event_loop/];
    const aboutRestarts = [/changes\(process_start_time/, /leader_changes.* and .*raft_term/];
    for (const each of [...wanted, ...aboutRestarts])
      assert.ok(
        rules.some(({ expr }) => each.test(expr)),
        String(each),
      );
  });

  test('every panel asks for what is exported, and stands beside the others', async () => {
    interface Panel {
      readonly id: number;
      readonly type: string;
      readonly title: string;
      readonly gridPos: { readonly x: number; readonly y: number; readonly w: number; readonly h: number };
      readonly targets?: readonly { readonly expr: string; readonly legendFormat: string }[];
    }
    const { panels, templating } = JSON.parse(read('grafana/quorate.json')) as {
      readonly panels: readonly Panel[];
      readonly templating: { readonly list: readonly { readonly query: string; readonly name: string }[] };
    };
    assert.ok(panels.length > 20);
    assert.equal(new Set(panels.map(({ id }) => id)).size, panels.length);
    const taken = new Set<string>();
    for (const { type, title, targets, gridPos } of panels) {
      for (let x = gridPos.x; x < gridPos.x + gridPos.w; x++) {
        for (let y = gridPos.y; y < gridPos.y + gridPos.h; y++) {
          assert.ok(x < 24 && !taken.has(`${x} ${y}`), `${title} stands on another`);
          taken.add(`${x} ${y}`);
        }
      }
      assert.ok(type === 'row' || (targets?.length ?? 0) > 0, title);
      for (const { expr } of targets ?? []) await checkQuery(expr, title);
    }
    for (const { name, query } of templating.list) {
      if (name !== 'datasource') await checkQuery(query, name);
    }
  });
});
