/** A run leaves its events to the next one in `.events.json.gz`, and nothing depends on that file. */
import assert from 'node:assert/strict';
import {
  chownSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { RecentLines } from '../../server/serve/recent-lines.js';
import { recordStart } from '../../server/serve/run-record.js';
import { temporaryDirectory } from '../support/directories.js';

const drop = (): void => undefined;
const silent = { info: drop, warn: drop, error: drop };
const fileIn = (directory: string): string => join(directory, '.events.json.gz');

/** A directory as format 1 left it. */
function sample(): string {
  const directory = temporaryDirectory();
  cpSync(new URL('../../../test/formats/events-1', import.meta.url), directory, { recursive: true });
  return directory;
}

test('a run has the events of the last one, but not its warnings', async () => {
  const record = await recordStart(sample());
  assert.deepEqual(
    record.events().map(({ level, code }) => `${level} ${code}`),
    ['warn previous-run', 'warn nats-unreachable'],
  );
  // The sample has no subcode, so the text must supply it.
  assert.deepEqual(record.events()[0]?.fields.at(-1), { name: 'subcode', value: 'run-killed' });
  assert.deepEqual(record.events()[1]?.fields, [{ name: 'server', value: 'east' }]);
  assert.deepEqual([record.eventsSince(), record.warnings()], [1_790_000_001_000, []]);
});

test('the file is private and stays bounded over many runs, which then say what they have dropped', async () => {
  const directory = sample();
  for (let run = 0; run < 4; run++) {
    const record = await recordStart(directory);
    const logger = record.recording(silent);
    for (let n = 0; n < 50; n++) logger.info('expired', { code: 'lease-expired', key: `${run}`.repeat(600) });
    record.end(0, '');
  }
  const record = await recordStart(directory);
  assert.equal(statSync(fileIn(directory)).mode & 0o777, 0o600);
  assert.ok(JSON.stringify(record.events()).length < 70_000);
  assert.equal(record.events()[0]?.code, 'previous-run');
  assert.ok(record.eventsSince() > (record.events()[1]?.at_ms ?? Infinity));
});

const mishaps: Record<string, (directory: string) => unknown> = {
  'the file is lost': (directory) => rmSync(fileIn(directory)),
  'the file is cut off': (directory) =>
    writeFileSync(fileIn(directory), readFileSync(fileIn(directory)).subarray(0, 99)),
  'a bit is flipped': (directory) => {
    const flipped = readFileSync(fileIn(directory)).map((byte, index) => (index === 120 ? byte ^ 1 : byte));
    writeFileSync(fileIn(directory), flipped);
  },
  'the file has other content': (directory) => writeFileSync(fileIn(directory), gzipSync('{"events":[7]}')),
  'the file can be neither read nor written': (directory) => {
    rmSync(fileIn(directory));
    mkdirSync(fileIn(directory));
  },
  'a run in between was killed': (directory) => recordStart(directory),
  'the directory now belongs to another cluster': (directory) =>
    writeFileSync(join(directory, 'identity.json'), '{"member_id":"0000000000000001","cluster_id":"0000000000000009"}'),
};

for (const [name, happen] of Object.entries(mishaps)) {
  test(`if ${name}, the events begin with the start, and the run ends as usual`, async (t) => {
    const directory = sample();
    t.mock.method(Date, 'now', () => 1_800_000_000_000);
    await happen(directory);
    const record = await recordStart(directory);
    assert.deepEqual([record.events(), record.eventsSince()], [[], 1_800_000_000_000]);
    record.end(0, '');
  });
}

test('only the run after the drill "kill" says that a drill ended the last one', async () => {
  const directory = sample();
  (await recordStart(directory)).recording(silent).warn('drill requested', { drill: 'kill', for_ms: 0 });
  const fieldsOfNextRun = async () => {
    const record = await recordStart(directory);
    record.logPreviousRun(record.recording(silent));
    return record
      .events()
      .at(-1)
      ?.fields.map(({ name }) => name);
  };
  assert.deepEqual(await fieldsOfNextRun(), ['subcode', 'why', 'drill']);
  assert.deepEqual(await fieldsOfNextRun(), ['subcode', 'why']);
});

test('a directory without a cluster gets no file, so that it stays empty for a restore', async () => {
  const directory = temporaryDirectory();
  (await recordStart(directory)).end(0, '');
  assert.equal(existsSync(fileIn(directory)), false);
});

test('the file is hidden, so that a directory that was emptied by hand looks empty', async () => {
  const directory = sample();
  (await recordStart(directory)).end(0, '');
  const visible = readdirSync(directory).filter((name) => !name.startsWith('.'));
  assert.deepEqual(visible.sort(), ['identity.json', 'last-run.json']);
});

test("root creates no file in another user's directory", async (t) => {
  const directory = sample();
  const identity = join(directory, 'identity.json');
  if (statSync(identity).uid === 0) chownSync(identity, 1_000, 1_000);
  t.mock.method(process as Required<typeof process>, 'geteuid', () => 0);
  rmSync(fileIn(directory));
  (await recordStart(directory)).end(2, 'a wrong name');
  assert.equal(existsSync(fileIn(directory)), false);
});

test('the beginning of a problem is dropped together with its end', () => {
  const lines = new RecentLines();
  lines.add(0, 'warn', 'lost contact with a member', { code: 'member-silent' });
  lines.add(1, 'info', 'member is reachable again', { code: 'recovered', ends: 'member-silent' });
  for (let n = 2; n < 200; n++)
    lines.add(n, 'info', 'member is reachable again', { code: 'recovered', ends: 'member-silent', n: 'n'.repeat(500) });
  assert.deepEqual(new Set(lines.events().map(({ code }) => code)), new Set(['recovered']));
});
