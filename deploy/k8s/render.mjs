/** Renders the plain manifests from the chart, with helm. `--check` needs no helm, and fails if they are out of date. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';

process.chdir(import.meta.dirname);
const chart = '../helm/quorate';
const manifests = [
  { file: 'quorate.yaml', nats: 'beside your NATS servers', values: ['outside-nats.values.yaml'] },
  { file: 'quorate-own-nats.yaml', nats: 'with their own NATS servers', values: [] },
];

const templates = readdirSync(`${chart}/templates`).map((name) => `templates/${name}`);
const sources = ['Chart.yaml', 'values.yaml', ...templates.sort()].map((path) => `${chart}/${path}`);

function headerOf({ nats, values }) {
  const hash = createHash('sha256');
  for (const path of [...sources, ...values]) hash.update(readFileSync(path));
  return (
    `# Three members of Quorate, ${nats}. See "Without Helm" in deploy/helm/quorate/README.md.\n` +
    `# Rendered by \`npm run manifests\` from sources with the digest ${hash.digest('hex').slice(0, 12)}.\n`
  );
}

for (const manifest of manifests) {
  const { file, values } = manifest;
  if (!process.argv.includes('--check')) {
    const words = ['template', 'quorate', chart, '--skip-tests', ...values.map((path) => `--values=${path}`)];
    writeFileSync(file, headerOf(manifest) + execFileSync('helm', words, { encoding: 'utf8' }));
  } else if (!readFileSync(file, 'utf8').startsWith(headerOf(manifest))) {
    throw new Error(`deploy/k8s/${file} is older than the chart: run \`npm run manifests\`, which needs helm`);
  }
}
