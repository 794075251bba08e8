/** Runs quoratectl and quorate as processes, and checks that their output holds no secret. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { connect } from '../../client/index.js';
import type { ConnectOptions } from '../../client/index.js';
import { type ProgramResult, quorate, quoratectl } from '../support/programs.js';

type Environment = Readonly<Record<string, string>>;

/** Secrets that this process has handed out; output that repeats one of them fails the test. */
const secrets = new Set<string>();
export function secret(text: string): string {
  secrets.add(text);
  return text;
}

export function assertNoSecretIn(output: string): void {
  for (const each of secrets) assert.ok(!output.includes(each), `a secret was said in:\n${output}`);
}

function withoutSecrets(result: ProgramResult): ProgramResult {
  assertNoSecretIn(result.stdout + result.stderr);
  return result;
}

export const ctl = (words: readonly string[], env: Environment = {}): Promise<ProgramResult> =>
  quoratectl(words, { env }).then(withoutSecrets);

/** `quorate serve` of a node that should not come up. */
export function serve(directory: string, words: readonly string[], env: Environment = {}): Promise<ProgramResult> {
  const flags = ['--name', 'n1', '--data-dir', join(directory, 'refused'), '--log-format', 'json'];
  return quorate(['serve', ...flags, ...words], { env }).then(withoutSecrets);
}

/** Puts and gets as a person with these flags does, and as a program with these options. */
export async function assertWelcome(
  key: string,
  flags: readonly string[],
  options: ConnectOptions,
  environment: Environment = {},
): Promise<void> {
  const put = await ctl(['put', key, 'by quoratectl', ...flags], environment);
  assert.deepEqual(put, { code: 0, stdout: 'OK\n', stderr: '' });
  const client = await connect(options);
  try {
    await client.kv.put(`${key}/client`, 'by the client');
    const { kvs } = await client.kv.get(key, { prefix: true });
    const values = kvs.map((kv) => new TextDecoder().decode(kv.value));
    assert.deepEqual(values, ['by quoratectl', 'by the client']);
  } finally {
    await client.close();
  }
  const get = await ctl(['get', `${key}/client`, '--print-value-only', ...flags], environment);
  assert.deepEqual(get, { code: 0, stdout: 'by the client\n', stderr: '' });
}

/** The client is refused at once, with these words and no secret. */
export async function assertTurnedAway(options: ConnectOptions, output: RegExp): Promise<void> {
  await assert.rejects(connect(options), (error: Error) => {
    assert.match(error.message, output);
    assertNoSecretIn(`${error.stack ?? ''} ${JSON.stringify(error)}`);
    return true;
  });
}
