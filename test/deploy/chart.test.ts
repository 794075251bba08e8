/** The chart and the manifests that are rendered from it match this build. None of this needs helm. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse, parseAllDocuments } from 'yaml';
import { podOptions } from '../../cli/pod/options.js';
import { resolveOptions } from '../../server/config/config.js';
import { version } from '../../server/system/version.js';

const read = (path: string): string => readFileSync(`deploy/helm/quorate/${path}`, 'utf8');

interface Manifest {
  readonly kind: string;
  readonly data?: unknown;
  readonly spec: Readonly<Record<string, unknown>> & {
    readonly template: { readonly spec: { readonly containers: readonly [{ readonly args: readonly string[] }] } };
  };
}

test('the manifests were rendered from this chart, which runs this version', () => {
  execFileSync(process.execPath, ['deploy/k8s/render.mjs', '--check']);
  assert.equal((parse(read('Chart.yaml')) as { appVersion: string }).appVersion, version);
});

test('each value is in the schema and in the README', () => {
  const { properties } = JSON.parse(read('values.schema.json')) as { properties: object };
  for (const value of Object.keys(parse(read('values.yaml')) as object)) {
    assert.ok(value in properties && read('README.md').includes(`\`${value}\``), value);
  }
});

test('the template gives only flags that a pod takes', () => {
  for (const [, flag = ''] of read('templates/statefulset.yaml').matchAll(/--([a-z-]+)/g))
    assert.ok(flag in podOptions, flag);
});

for (const file of ['quorate.yaml', 'quorate-own-nats.yaml']) {
  const objects = parseAllDocuments(readFileSync(`deploy/k8s/${file}`, 'utf8')).map((each) => each.toJS() as Manifest);

  test(`applying ${file} again overwrites no key and no state`, () => {
    assert.deepEqual(
      objects.filter((object) => 'data' in object || 'stringData' in object),
      [],
    );
  });

  test(`${file} serves no client without TLS`, () => {
    assert.doesNotMatch(JSON.stringify(objects), /--insecure-listen|--listen-(nats|client)-urls=(nats|http):/);
  });

  test(`${file} has the data directory of 0.1.0, and the fields that Kubernetes lets nobody change`, () => {
    const { spec } = objects.find(({ kind }) => kind === 'StatefulSet') ?? assert.fail('no StatefulSet');
    const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '8Gi' } } };
    assert.deepEqual(spec, {
      ...spec,
      serviceName: 'quorate',
      podManagementPolicy: 'Parallel',
      selector: { matchLabels: { 'app.kubernetes.io/name': 'quorate' } },
      volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }],
    });
    const words = spec.template.spec.containers[0].args.slice(1);
    const pairs = words.map((word) => word.replace('$(POD_NAME)', 'quorate-0').slice(2).split('='));
    const flags = Object.fromEntries(pairs.map(([flag = '', text = 'true']) => [flag, text]));
    const values = resolveOptions(podOptions, { flags, environment: {} });
    assert.deepEqual([values['data-dir'], values['cluster-name']], ['/data/quorate-0', 'quorate']);
  });
}
