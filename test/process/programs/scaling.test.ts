/** Real nodes with the flags and variables of the Kubernetes and Compose files. Only addresses and paths differ. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { parse, parseAllDocuments } from 'yaml';
import { exitCodes } from '../../../server/process/exit-codes.js';
import { collectTexts } from '../../../server/config/config.js';
import { serveOptions } from '../../../server/options/node-options.js';
import { withCluster } from '../support/with-cluster.js';

type Texts = Readonly<Record<string, string>>;

/** Variables become flags, as the node reads them. */
function flagsOf([_serve, ...words]: readonly string[], environment: Texts = {}): Texts {
  const pairs = words.map((word) => word.slice(2).split('='));
  const flags = Object.fromEntries(pairs.map(([flag = '', text = 'true']) => [flag, text]));
  const kept = [...collectTexts(serveOptions, { flags, environment })].filter(
    ([flag]) => !/^servers$|-(dir|file|urls)$|listen/.test(flag),
  );
  return Object.fromEntries(kept.map(([flag, { text }]) => [flag, text]));
}

interface Container {
  readonly args: readonly string[];
  readonly envFrom: readonly { readonly configMapRef?: { readonly name: string } }[];
}
interface Manifest {
  readonly metadata: { readonly name: string };
  readonly data?: Texts;
  readonly spec?: { readonly template?: { readonly spec: { readonly containers: readonly Container[] } } };
}

/** `isFounded`: the steps in the file's opening comment have all been taken. */
function podFlags(name: string, isFounded: boolean): Texts {
  const text = readFileSync('deploy/k8s/quorate.yaml', 'utf8');
  const manifests = parseAllDocuments(text).map((document) => document.toJS() as Manifest);
  const maps = new Map(manifests.filter(({ data }) => data).map(({ metadata, data }) => [metadata.name, data]));
  const [, map = '', variable = '', value = ''] = /create configmap (\S+) --from-literal=(\w+)=(\w+)/.exec(text) ?? [];
  if (!isFounded) maps.set(map, { [variable]: value });
  const [container] = manifests.flatMap(({ spec }) => spec?.template?.spec.containers ?? []);
  assert.ok(container !== undefined);
  const variables = container.envFrom.flatMap(({ configMapRef }) =>
    Object.entries(maps.get(configMapRef?.name ?? '') ?? {}),
  );
  return flagsOf(
    container.args.map((word) => word.replace('$(POD_NAME)', name)),
    Object.fromEntries(variables),
  );
}

function serviceFlags(name: string, isFounded: boolean): Texts {
  const text = readFileSync('deploy/compose.yaml', 'utf8');
  const [, variable = '', value = ''] = /echo (\w+)=(\w+) >> deploy\/.env/.exec(text) ?? [];
  const filled = text.replace(new RegExp(`\\$\\{${variable}:-(\\w+)\\}`, 'g'), isFounded ? value : '$1');
  const { services } = parse(filled, { merge: true }) as { services: Record<string, { command: readonly string[] }> };
  return flagsOf(services[name]?.command ?? []);
}

for (const [file, flagsFor, names] of [
  ['k8s/quorate.yaml', podFlags, ['quorate-0', 'quorate-1', 'quorate-2', 'quorate-3']],
  ['compose.yaml', serviceFlags, ['n1', 'n2', 'n3', 'n4']],
] as const) {
  test(`${file} scales up and down, and takes in a node that lost its disk`, async (t) => {
    let isFounded = false;
    const cluster = await withCluster({ nodes: 0, flags: (name) => flagsFor(name, isFounded) }, t);
    const [first, , , added] = names;
    const founders = names.slice(0, 3);
    const wipe = async (name: string): Promise<void> => {
      await cluster.kill(name);
      rmSync(cluster.dataDirectory(name), { recursive: true });
    };
    await Promise.all(founders.map((name) => cluster.start(name)));
    isFounded = true;
    const client = await cluster.connect({ timeoutMs: 60_000 });
    await cluster.start(added);

    await wipe(first);
    const advised = cluster.logged(first, new RegExp(`quoratectl member replace ${first}`));
    await Promise.all([cluster.start(first), advised.then(() => client.cluster.memberReplace(first))]);

    await client.cluster.memberRemove(added);
    assert.equal((await cluster.ended(added)).code, exitCodes.removed);
    const { members } = await client.cluster.memberList();
    assert.deepEqual(
      members.map(({ name, state }) => `${name} ${state}`).sort(),
      founders.map((name) => `${name} voter`),
    );

    await Promise.all(founders.map(wipe));
    for (const name of founders) cluster.launch(name, `empty ${name}`);
    for (const name of founders) {
      await cluster.logged(`empty ${name}`, /no leader of cluster \w+ answers|the cluster is born/);
      assert.doesNotMatch(cluster.output(`empty ${name}`), /the cluster is born/);
    }
  });
}
