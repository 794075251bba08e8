/** What other users of the machine see of a program's command line. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hideSecretArguments, shownWords } from '../../../server/process/command-line.js';

test('each way to write a secret is hidden, and nothing else', () => {
  const lines = [
    ['--nats-password a=b --nats-token=a --name n1', '--nats-password *** --nats-token=*** --name n1'],
    ['--password --a=b --auth-jwt-token a', '--password *** --auth-jwt-token ***'],
    ['--user root:a:b --dest-user=app:a --user app', '--user root:*** --dest-user=app:*** --user app'],
    ['--servers=nats://u:a,@b@h:1 --servers token@h', '--servers=nats://***@h:1 --servers ***@h'],
    ['user add app:a --new-user-password a', 'user add app:*** --new-user-password ***'],
    [`--nats-nkey SU${'A'.repeat(56)} --nats-nkey user.nk`, '--nats-nkey *** --nats-nkey user.nk'],
    ['us add app:a', 'us add app:***'],
    [`--nats-creds=SU${'A'.repeat(56)} --key SU${'A'.repeat(56)}`, '--nats-creds=*** --key ***'],
    ['lock a:b --servers nats://h:1 --auth-token-ttl 5', 'lock a:b --servers nats://h:1 --auth-token-ttl 5'],
  ] as const;
  for (const [given, shown] of lines) assert.equal(shownWords(given.split(' ')).join(' '), shown);
});

test('the title of the process changes only if an argument is secret', (t) => {
  const { title } = process;
  const argv = ['node', 'x', '--name=n1'];
  t.mock.property(process, 'argv', argv);
  hideSecretArguments();
  assert.equal(process.title, title);
  argv.push('--password=a');
  hideSecretArguments();
  assert.equal(process.title, `${process.argv0} x --name=n1 --password=***`);
});
