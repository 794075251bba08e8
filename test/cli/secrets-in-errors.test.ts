/** No mistake in a command line or a file makes a program repeat a password. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { temporaryDirectory, temporaryFile } from '../support/directories.js';
import { quoratectlPath, quoratePath, run } from '../support/programs.js';

const SECRET = 'hunter2';
const paths = { quorate: quoratePath, quoratectl: quoratectlPath, etcd: `${quoratePath}-etcd` };

test('an error does not repeat a password', { concurrency: 2 }, async (t) => {
  const url = `nats://app:${SECRET}@127.0.0.1:1`;
  const files = [
    `{nats-password:${SECRET}}`,
    `{nats-password: a,${SECRET}}`,
    `log-level: info\n  nats-token ${SECRET}`,
  ];
  const mistakes: readonly (readonly [keyof typeof paths, string])[] = [
    ...[`-p${SECRET}`, `--sever=${url}`].map(ofServe),
    ...[`--log-level --nats-password=${SECRET}`, `--servers=nats://app:${SECRET}`].map(ofServe),
    ...files.map((text) => ofServe(`--config-file=${temporaryFile('n1.yaml', text)}`)),
    ofServe(`--servers=127.0.0.1:1 --auth-token=jwt,${SECRET}=1`),
    ['quorate', url],
    ['quoratectl', `get key --servers=nats://app:${SECRET}`],
    ['etcd', `--discovery-password:${SECRET}`],
  ];
  const check = ([name, line]: (typeof mistakes)[number]) =>
    t.test(`${name} ${line}`, async () => {
      const { code, stdout, stderr } = await run(paths[name], line.split(' '), { cwd: temporaryDirectory() });
      assert.doesNotMatch(stdout + stderr, new RegExp(SECRET));
      assert.match(stderr, /unknown|invalid|unexpected|bad flag|not (defined|a NATS)/);
      assert.notEqual(code, 0);
    });
  await Promise.all(mistakes.map(check));
});

function ofServe(flags: string) {
  return ['quorate', `serve --name=n1 ${flags}`] as const;
}
