/** `npm run test:systemd`: follows docs/systemd.md in three containers that boot systemd. The tests are in order. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { copyFileSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { after, test } from 'node:test';
import { until } from '../../kubernetes/processes.js';
import { releasedFile, removeContainers, startContainer, unpack } from '../containers.js';
import type { Container } from '../containers.js';

const debian = process.argv[2] || assert.fail('there is no Debian root: see root.mjs');
const tarball = releasedFile(`linux-${process.arch}.tar.gz`);
const key = randomBytes(32).toString('hex');
const blocks = readFileSync('docs/systemd.md', 'utf8').match(/(?<=```sh\n)[^`]+/g) ?? [];
const [install = '', enable = '', confirm = ''] = blocks;

/** Enough for systemd to confine a service, and none for the clock or for kernel modules. */
const capabilities = 'CHOWN DAC_OVERRIDE FOWNER KILL SETGID SETUID SETPCAP MKNOD SYS_CHROOT SYS_ADMIN AUDIT_WRITE'
  .split(' ')
  .map((name) => `CAP_${name}`);
/** They would set up the kernel, which is the host's. */
const maskedUnits = ['systemd-sysctl.service', 'systemd-binfmt.service', 'proc-sys-fs-binfmt_misc.automount'];
/** SIGRTMIN+4. */
const POWER_OFF = '38';

class Machine {
  private readonly root = unpack(debian);
  private container: Container;

  constructor(private readonly host: number) {
    copyFileSync(tarball, join(this.root, 'root', basename(tarball)));
    writeFileSync(join(this.root, 'root/peer.key'), key);
    for (const unit of maskedUnits) symlinkSync('/dev/null', join(this.root, 'etc/systemd/system', unit));
    this.container = this.boot();
  }

  sh = (script: string): string => this.container.sh(script);
  ctl = (words: string): string =>
    this.sh(`runuser -u quorate -- quoratectl --data-dir /var/lib/quorate/$NAME ${words}`);
  systemctl = (words: string): string => this.sh(`systemctl ${words} quorate@$NAME`);
  show = (property: string): string => this.systemctl(`show --value --property ${property}`);
  journal = (): string => this.sh('journalctl --boot --output cat --unit quorate@$NAME');

  reaches(property: string, value: string): Promise<void> {
    return until(`${property} of n${this.host} is ${value}`, () =>
      assert.equal(this.show(property), value, this.journal()),
    );
  }

  async reboot(): Promise<void> {
    await this.container.stop(POWER_OFF);
    this.container = this.boot();
  }

  private boot(): Container {
    return startContainer({
      host: this.host,
      root: { path: this.root, readonly: false },
      process: {
        args: ['/usr/lib/systemd/systemd'],
        env: ['container=runc', 'PATH=/usr/local/bin:/usr/sbin:/usr/bin', `NAME=n${this.host}`],
        cwd: '/root',
        capabilities: { bounding: capabilities, effective: capabilities, permitted: capabilities },
      },
      mounts: [{ destination: '/sys/fs/cgroup', type: 'cgroup2', source: 'cgroup2' }],
    });
  }
}

const machines = [new Machine(1), new Machine(2), new Machine(3)] as const;
const [n1, n2, n3] = machines;

async function serves(machine: Machine): Promise<void> {
  await machine.reaches('ActiveState', 'active');
  assert.equal(machine.ctl('get greeting --print-value-only'), 'hello');
}

after(removeContainers);

test('the installed unit passes systemd-analyze verify', async () => {
  for (const machine of machines) {
    await until('it has booted', () => machine.sh('systemctl is-active multi-user.target'));
    machine.sh(install);
  }
  assert.equal(n1.sh('systemd-analyze verify quorate@n1.service 2>&1'), '');
});

test('a node is active only once it has a cluster', async () => {
  n1.sh(enable);
  await until('n1 runs', () => assert.match(n1.journal(), /"msg"/));
  assert.equal(n1.show('ActiveState'), 'activating');
  for (const machine of [n2, n3]) machine.sh(enable);
  for (const machine of machines) await machine.reaches('ActiveState', 'active');
  for (const machine of machines) machine.sh(confirm);
  n1.ctl('put greeting hello');
});

test('a node takes variables from its file, and writes backups although its root is read-only', async () => {
  for (const machine of machines) {
    machine.sh('echo QUORATE_BACKUP_INTERVAL=5s > /etc/quorate/$NAME.env');
    machine.systemctl('restart');
  }
  assert.match(n1.sh(`findmnt --task ${n1.show('MainPID')} --noheadings --output OPTIONS /`), /^ro,/);
  const hasBackup = (machine: Machine): boolean => machine.sh('ls --ignore=*.part /var/backups/quorate') !== '';
  await until('there is a backup', () => machines.some(hasBackup));
});

test('each node stops cleanly, and serves as soon as its start returns', () => {
  for (const machine of machines) {
    machine.systemctl('stop');
    assert.deepEqual([machine.show('Result'), machine.show('ExecMainStatus')], ['success', '0']);
    machine.systemctl('start');
    machine.ctl('put greeting hello');
  }
});

test('a node runs on after a reload, and is started again after SIGKILL', async () => {
  const pid = n1.show('MainPID');
  n1.systemctl('reload');
  await serves(n1);
  assert.equal(n1.show('MainPID'), pid);
  n1.sh(`kill -KILL ${pid}`);
  await n1.reaches('NRestarts', '1');
  await serves(n1);
});

test('the cluster is back after a reboot of all machines', async () => {
  await Promise.all(machines.map((machine) => machine.reboot()));
  for (const machine of machines) await serves(machine);
});

test('a node that has lost its disk waits until it is replaced', async () => {
  n2.systemctl('stop');
  n2.sh('rm -r /var/lib/quorate/n2');
  n2.systemctl('start --no-block');
  await until('n2 says what to do', () => assert.match(n2.journal(), /member replace n2/));
  assert.equal(n2.show('ActiveState'), 'activating');
  await until('the replacement is accepted', () => n1.ctl('member replace n2'));
  await serves(n2);
});

test('a removed node is not started again', async () => {
  await until('the removal is accepted', () => n1.ctl('member remove n3'));
  await n3.reaches('ActiveState', 'failed');
  assert.deepEqual([n3.show('ExecMainStatus'), n3.show('NRestarts')], ['5', '0']);
});
