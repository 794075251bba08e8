/** Ctrl-C at the worst moments of the start of `quorate up` is an ordinary stop. */
import assert from 'node:assert/strict';
import { chmodSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { findNatsServer } from '../../server/nats-server/program.js';
import { freePorts } from '../process/support/ports.js';
import { listProcesses } from '../process/support/processes.js';
import { temporaryDirectory, temporaryFile } from '../support/directories.js';
import { quoratePath, run } from '../support/programs.js';

const { path: nats } = findNatsServer();

/** `script` stands in for the NATS server, and `preload` runs in the process of `quorate up`. One sends SIGINT. */
async function assertStops({ script = `exec '${nats}' "$@"`, preload = '' }): Promise<void> {
  const server = temporaryFile('nats-server', `#!/bin/sh\n${script}\n`);
  chmodSync(server, 0o700);
  const data = join(temporaryDirectory(), 'data');
  const [port] = await freePorts(1);
  const flags = ['--nodes=1', `--data-dir=${data}`, `--nats-port=${port}`, `--nats-server-path=${server}`];
  const words = ['--require', temporaryFile('preload.cjs', preload), quoratePath, 'up', ...flags];
  // Without a terminal, the signal does not replace the exit code.
  const { code, stdout, stderr } = await run(process.execPath, words, { detached: true });
  assert.deepEqual({ code, stdout }, { code: 0, stdout: '' }, stderr);
  assert.equal(existsSync(join(data, 'up.pid')), false);
  const left = listProcesses().filter(({ command }) => command.includes(data));
  assert.deepEqual(left, []);
}

test('while it claims the directory', () =>
  assertStops({
    preload: `const { Server } = require('node:net');
      const { listen } = Server.prototype;
      Server.prototype.listen = function (...args) {
        Server.prototype.listen = listen;
        process.kill(process.pid, 'SIGINT');
        return listen.apply(this, args);
      };`,
  }));

test('while the NATS server prints its version', () => assertStops({ script: 'kill -INT $PPID $$' }));

test('while the NATS server starts', () =>
  assertStops({ script: `[ "$1" = -v ] || kill -INT $PPID\nexec '${nats}' "$@"` }));

test('just before it connects to a NATS server that then closes its port, and is slow to exit', () => {
  const closed = join(temporaryDirectory(), 'closed');
  return assertStops({
    script: `[ "$1" = -v ] && exec '${nats}' -v
      trap 'kill $!; wait; touch "${closed}"; sleep 1; exit' TERM
      '${nats}' "$@" & wait`,
    preload: `const { Socket } = require('node:net');
      const { connect } = Socket.prototype;
      function connectLate(...args) {
        Socket.prototype.connect = connect;
        process.kill(process.pid, 'SIGINT');
        const isClosed = () => require('node:fs').existsSync(${JSON.stringify(closed)});
        const look = () => (isClosed() ? connect.apply(this, args) : setTimeout(look, 10));
        look();
        this.connecting = true;
        return this;
      }
      require('node:diagnostics_channel').subscribe('child_process', ({ process: child }) => {
        child.once('spawn', () => child.spawnargs.includes('serve') && (Socket.prototype.connect = connectLate));
      });`,
  });
});
