/** Notifications to systemd. A datagram socket in Python stands in for it, because Node.js has none. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { notifyReady } from '../../server/process/systemd.js';

const LISTENER = `
import socket, struct, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
s.bind(sys.argv[1].replace('@', chr(0)))
print('listening', flush=True)
text, [(_, _, sender)], _, _ = s.recvmsg(99, 99)
print(text.decode(), 'from', struct.unpack('3i', sender)[0])`;

const skip = (process.platform !== 'linux' || spawnSync('python3', ['-V']).status !== 0) && 'needs Linux and python3';

for (const prefix of ['/tmp/', '@']) {
  test(`the main process sends READY=1 to a socket in ${prefix}`, { skip }, async (t) => {
    const socket = `${prefix}quorate-${randomUUID()}`;
    const listener = spawn('python3', ['-c', LISTENER, socket]);
    t.after(() => {
      listener.kill();
      rmSync(socket, { force: true });
    });
    const lines = createInterface(listener.stdout);
    await once(lines, 'line');
    const [told] = await Promise.all([once(lines, 'line'), notifyReady({ warn: (text) => assert.fail(text) }, socket)]);
    assert.deepEqual(told, [`READY=1 from ${process.pid}`]);
  });
}

test('a missing notification socket causes a warning, but an empty name does not', { skip }, async () => {
  const errors: unknown[] = [];
  for (const socket of ['', `/tmp/quorate-${randomUUID()}`]) {
    await notifyReady({ warn: (_, fields) => void errors.push(fields?.['error']) }, socket);
  }
  assert.deepEqual(errors, [Object.assign(new Error('ENOENT'), { code: 'ENOENT' })]);
});
