/**
 * `npm run test:systemd`: follows the pages to production in three containers that boot systemd, first with external
 * NATS servers, then with the nodes' own. The tests are in order.
 */
import assert from 'node:assert/strict';
import { appendFileSync, copyFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { after, test } from 'node:test';
import { blocksOf } from '../../access/guide-shell.js';
import { application, asLocalCopy, hostsFile, includeLine } from '../../deploy/production-page.js';
import { natsConfig, onMachine, page } from '../../deploy/production-page.js';
import { until } from '../../kubernetes/processes.js';
import { releasedFile, removeContainers, run, startContainer, unpack } from '../containers.js';
import type { Container } from '../containers.js';

const debian = process.argv[2] || assert.fail('there is no Debian root: see root.mjs');
const tarball = releasedFile(`linux-${process.arch}.tar.gz`);
const [initOwn = ''] = blocksOf('docs/own-nats.md', {})('sh');
const COPY_NODE = 'scp -r prod/nodes/n1 root@a:';

const installQuorate = `tar -xzf quorate-*.tar.gz -C /opt; ln -s /opt/quorate-*/bin/* /usr/local/bin/`;
const natsUnit = `[Service]
User=nobody
ExecStart=/usr/local/bin/nats-server -c /etc/nats/nats.conf
ExecReload=/bin/sh -c 'kill -HUP $MAINPID'
[Install]
WantedBy=multi-user.target
`;

/** Enough for systemd to confine a service, and none for the clock or for kernel modules. */
const capabilities = 'CHOWN DAC_OVERRIDE FOWNER KILL SETGID SETUID SETPCAP MKNOD SYS_CHROOT SYS_ADMIN AUDIT_WRITE'
  .split(' ')
  .map((name) => `CAP_${name}`);
/** They would set up the kernel, which is the host's. */
const maskedUnits = ['systemd-sysctl.service', 'systemd-binfmt.service', 'proc-sys-fs-binfmt_misc.automount'];
/** SIGRTMIN+4. */
const POWER_OFF = '38';

class Machine {
  readonly root = unpack(debian);
  private container: Container;

  constructor(readonly host: number) {
    copyFileSync(tarball, join(this.root, 'root', basename(tarball)));
    writeFileSync(join(this.root, 'etc/hosts'), hostsFile);
    for (const unit of maskedUnits) symlinkSync('/dev/null', join(this.root, 'etc/systemd/system', unit));
    this.container = this.boot();
  }

  sh = (script: string): string => this.container.sh(script);
  ctl = (words: string): string => this.sh(`quoratectl --context prod ${words}`);
  systemctl = (words: string): string => this.sh(`systemctl ${words} quorate@$NAME`);
  show = (property: string): string => this.systemctl(`show --value --property ${property}`);
  journal = (): string => this.sh('journalctl --boot --output cat --unit quorate@$NAME');

  reaches(property: string, value: string): Promise<void> {
    return until(`${property} of n${this.host} is ${value}`, () =>
      assert.equal(this.show(property), value, this.journal()),
    );
  }

  powerOff = (): Promise<unknown> => this.container.stop(POWER_OFF);

  async reboot(): Promise<void> {
    await this.powerOff();
    this.container = this.boot();
  }

  private boot(): Container {
    return startContainer({
      host: this.host,
      root: { path: this.root, readonly: false },
      process: {
        args: ['/usr/lib/systemd/systemd'],
        env: ['container=runc', 'HOME=/root', 'PATH=/usr/local/bin:/usr/sbin:/usr/bin', `NAME=n${this.host}`],
        cwd: '/root',
        capabilities: { bounding: capabilities, effective: capabilities, permitted: capabilities },
      },
      mounts: [{ destination: '/sys/fs/cgroup', type: 'cgroup2', source: 'cgroup2' }],
    });
  }
}

async function newMachines() {
  const all = [new Machine(1), new Machine(2), new Machine(3)] as const;
  for (const machine of all) {
    await until('it has booted', () => machine.sh('systemctl is-active multi-user.target'));
    machine.sh(installQuorate);
  }
  return all;
}

/** The first machine is also the operator's computer. */
function copyFiles(step: string, machine: Machine): void {
  run('sh', '-ec', `cd ${n1.root}/root; ${asLocalCopy(onMachine(machine.host, step), machine.root)}`);
}

const startScript = (machine: Machine): string =>
  machine.sh(`${onMachine(machine.host, page.install).trim()} >install.log 2>&1 &`);

const scriptEnds = (machine: Machine): Promise<void> =>
  until('the script has ended', () => assert.match(machine.sh('cat install.log'), /is ready/, machine.journal()));

async function serves(machine: Machine): Promise<void> {
  await machine.reaches('ActiveState', 'active');
  assert.equal(machine.ctl('get greeting --print-value-only'), 'hello');
}

let machines = await newMachines();
let [n1, n2, n3] = machines;

after(removeContainers);

/** These servers carry no other traffic, so they may notice a dead machine in seconds. */
const routePings = '  ping_interval: "1s"\n  ping_max: 3\n';

test('docs/running.md leads from NATS servers with users to a first application', async () => {
  n1.sh(page.init);
  for (const machine of machines) {
    const config = join(machine.root, 'etc/nats/nats.conf');
    mkdirSync(join(machine.root, 'etc/nats'));
    writeFileSync(config, natsConfig(machine.host, routePings));
    writeFileSync(join(machine.root, 'etc/systemd/system/nats-server.service'), natsUnit);
    machine.sh(`ln -s "$(find /opt -type f -name nats-server)" /usr/local/bin/; systemctl enable --now nats-server`);
    await until('NATS runs', () => machine.sh('journalctl --unit nats-server | grep "Server is ready"'));
    copyFiles(page.copy, machine);
    appendFileSync(config, includeLine);
    // The page's command needs pgrep, which a minimal Debian lacks.
    machine.sh('systemctl reload nats-server');
  }
  for (const machine of machines) startScript(machine);
  for (const machine of machines) await scriptEnds(machine);
  n1.sh(page.setup);
  assert.match(n1.sh(page.check.replace('doctor\n', 'doctor || [ $? = 1 ]\n')), /authentication on[^]*Snapshot saved/);
  writeFileSync(join(n1.root, 'root/orders.mjs'), application);
  n1.sh('mkdir node_modules; ln -s /opt/quorate-* node_modules/quorate; ln -s /opt/quorate-*/libexec/node /usr/bin/');
  assert.equal(n1.sh(page.run), 'etcdserver: permission denied');
});

test('a machine that has lost everything is replaced from its folder', async () => {
  n1.ctl('put greeting hello');
  n2.systemctl('disable --now');
  n2.sh('rm -r /var/lib/quorate /etc/quorate');
  await until('the replacement is accepted', () => n1.ctl('member replace n2'));
  n2.sh('rm -r n2 install.log');
  copyFiles(COPY_NODE, n2);
  startScript(n2);
  await scriptEnds(n2);
  assert.equal(n1.ctl('get greeting --print-value-only'), 'hello');
});

test('a running node takes a new password, but neither a backup nor a new peer key', async () => {
  const pids = machines.map((machine) => machine.show('MainPID'));
  n1.sh('quorate init prod --new-password node');
  for (const machine of machines) {
    copyFiles(page.copy, machine);
    assert.match(machine.sh('sh $NAME/install.sh'), /Setting nats-password/);
  }
  for (const machine of machines) machine.sh('systemctl reload nats-server');
  n1.ctl('put greeting hello --command-timeout 30s');
  assert.deepEqual(
    machines.map((machine) => machine.show('MainPID')),
    pids,
  );
  assert.throws(() => n1.sh('sh n1/install.sh first.db'), /n1 is running/);
  n1.sh('quorate init prod --new-peer-key');
  assert.throws(() => n1.sh('sh prod/nodes/n1/install.sh'), /n1 is running/);
});

test('a backup is restored as docs/operating.md says, here with the new peer key', async () => {
  n1.ctl('snapshot save saved.db');
  n1.ctl('put greeting later');
  for (const machine of machines) machine.sh("systemctl stop 'quorate@*'");
  for (const machine of machines) {
    copyFileSync(join(n1.root, 'root/saved.db'), join(machine.root, 'root/backup.db'));
    copyFiles(COPY_NODE, machine);
    machine.sh('sh $NAME/install.sh backup.db');
  }
  for (const machine of machines) machine.systemctl('start --no-block');
  for (const machine of machines) await machine.reaches('ActiveState', 'active');
  n1.sh(page.setup);
  assert.equal(n1.ctl('get greeting --print-value-only'), 'hello');
});

test('--add-member writes the folder of a node that joins', async () => {
  n1.sh('quorate init prod --add-member n4 --listen-metrics-urls http://127.0.0.1:2382');
  copyFiles(COPY_NODE.replace('n1', 'n4'), n2);
  n2.sh('rm install.log; sh n4/install.sh >install.log 2>&1 &');
  await scriptEnds(n2);
  assert.match(n1.ctl('member list'), /started, n4/);
});

test('with its own NATS server, a node is active only once it has a cluster', async () => {
  await Promise.all(machines.map((machine) => machine.powerOff()));
  machines = await newMachines();
  [n1, n2, n3] = machines;
  n1.sh(initOwn);
  for (const machine of machines) copyFiles(COPY_NODE, machine);
  startScript(n1);
  await until('n1 runs', () => assert.match(n1.journal(), /"msg"/));
  assert.equal(n1.show('ActiveState'), 'activating');
  for (const machine of [n2, n3]) startScript(machine);
  for (const machine of machines) await scriptEnds(machine);
  n1.sh(page.setup);
  const context = n1.sh('cat prod/context.yaml');
  const saved = '.config/quorate/context';
  for (const machine of [n2, n3])
    machine.sh(`mkdir -p ${saved}; echo '${context}' | sed "s,/n1$,/$NAME," > ${saved}/prod.yaml`);
  n1.ctl('put greeting hello');
});

test('the installed unit passes systemd-analyze verify, and the node will create no second cluster', () => {
  assert.equal(n1.sh('systemd-analyze verify quorate@n1.service 2>&1'), '');
  assert.match(n1.sh('cat /etc/quorate/n1.yaml'), /^initial-cluster-state: existing$/m);
  assert.equal(n1.sh('stat --format "%U %a" /etc/quorate/* | uniq'), 'quorate 600');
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
