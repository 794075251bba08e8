/** The doctor's rules on synthetic responses: what each rule finds, and what must not cause a finding. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { LogCode } from '../../common/log-codes.js';
import { diagnose } from '../../doctor/rules/diagnose.js';
import type { Diagnosis, LocalNode } from '../../doctor/rules/examination.js';
import { routesShownBy } from '../../transport/nats/routes-shown.js';
import { examined, type Changes } from './examined.js';

const MiB = 1024 * 1024;
const DAY_MS = 86_400_000;
const foundIn = ({ findings, notes = [] }: Diagnosis) => [...findings, ...notes];
const kindsOf = (changes: Changes): string[] => foundIn(diagnose(examined(changes))).map(({ kind }) => kind);
const departed = (why: string, ...terms: number[]) =>
  terms.map((term) => ({ age_ms: 60_000, leader: 'n2', term, why, reason: '' }));

test('a pause drill explains a delay of its length, and no longer one', () => {
  const fields = [
    { name: 'drill', value: 'pause' },
    { name: 'for_ms', value: '3000' },
  ];
  const paused = { wall_ms: 9_000, events: [{ at_ms: 0, level: 'warn', code: 'drill', text: '', fields }] };
  const healthAfter = (event_loop_delay_max_ms: number) =>
    diagnose(examined({ vitals: { n3: { event_loop_delay_max_ms } }, reports: { n3: paused } })).health;
  assert.deepEqual([3_100, 8_000].map(healthAfter), ['healthy', 'warning']);
  const vitals = { n3: { event_loop_delay_max_ms: 3_100 } };
  const isolated = { ...paused.events[0], fields: [{ name: 'drill', value: 'isolate' }, fields[1]] };
  for (const n3 of [
    { ...paused, wall_ms: 124_000 },
    { ...paused, events: [isolated] },
  ])
    assert.deepEqual(kindsOf({ vitals, reports: { n3 } }), ['late-event-loop']);
});

const ALL = ['n1', 'n2', 'n3'];
const ONE_SERVER = { is_clustered: false, is_local: true, is_open: false };
const AT_ONE_SERVER = { nats_server: { address: 'a:4222', name: '', round_trip_ms: 0.2 } };
const refusing = (reason: string): Changes => ({ down: ALL, top: { no_connection: { is_refused: true, reason } } });
const logs = (code: LogCode | 'other', { text = 'any text', member = '', details = '' } = {}) => ({
  warnings: [{ age_ms: 5_000, code, member, text, details, advice: '' }],
});
const localNode = (port: LocalNode['peers'][number]['port'], changes: Partial<LocalNode> = {}): LocalNode => ({
  ...{ name: 'n3', is_running: true, has_own_nats: true, is_member: true, start_ages_ms: [], end: null },
  ...{ was_killed: false, warnings: [], disk_free_bytes: null },
  peers: ['n1', 'n2'].map((name) => ({ name, url: `http://${name}:2380`, port })),
  ...changes,
});
const stopped = (changes: Partial<LocalNode>): Changes => ({
  down: ALL,
  top: {
    no_connection: { is_refused: false, reason: 'refused' },
    local: localNode('open', { is_running: false, ...changes }),
  },
});

const troubles: readonly (readonly [kind: string, changes: Changes, text: RegExp, health?: Diagnosis['health']])[] = [
  [
    'nats-unreachable',
    { down: ALL, top: { no_connection: { is_refused: false, reason: 'refused' } } },
    /nats:\/\/here:4222/,
  ],
  ['nats-refuses', refusing('Authorization'), /--nats-user/],
  ['nats-refuses', refusing('its certificate: certificate has expired'), /Renew the NATS server's/],
  ['nats-refuses', refusing('TLS: sslv3 alert certificate expired'), /Renew the certificate in --cert/],
  ['stopped-node', stopped({ was_killed: true }), /unreachable from here\. n3.*killed.*may be up/],
  [
    'stopped-node',
    stopped({ end: { age_ms: 9, exit_code: 3, error: 'ENOSPC' }, disk_free_bytes: 0 }),
    /code 3: ENOSPC.*0 B left.*Free space/,
  ],
  [
    'not-formed',
    { down: ALL, top: { local: localNode('unresolved', { is_member: false }) } },
    /n1:2380, has a host name that does not resolve/,
  ],
  [
    'mute-node',
    { down: ALL, top: { has_read: true, has_silent_subscribers: true } },
    /is up, but .* No member returned/,
  ],
  ['no-such-cluster', { down: ['n1', 'n2', 'n3'], top: { other_clusters: ['orders'] } }, /--cluster-name orders/],
  ['missing-permission', { down: ['n1', 'n2', 'n3'], top: { denied: ['publish to q.x'] } }, /may not publish to q\.x/],
  ['missing-permission', { reports: { n2: { nats_refusals: ['subscription to q.>'] } } }, /denies n2.*q\.>/],
  [
    'no-quorum',
    { down: ['n1', 'n2'], top: { has_read: false, disconnected: ['n1', 'n2'], nats: ONE_SERVER } },
    /is unavailable through n3.*n1 and n2 are unreachable.*Only if you have seen on their machines/,
  ],
  [
    'no-quorum',
    { down: ['n1', 'n2'], answers: { n3: { report: null } }, top: { has_read: false, member_list: [] } },
    /only n3 responded/,
  ],
  ['not-formed', { down: ['n1', 'n2', 'n3'], top: { has_waiting_nodes: true } }, /--initial-members/],
  ['mute-node', { down: ['n1', 'n2', 'n3'], top: { has_silent_subscribers: true } }, /unreachable from here.*paused/],
  ['cut-off-server', { top: { cut_off_servers: ['c:4222'] } }, /is up, but .* The NATS server c:4222 is cut off/],
  ['dead-nats-server', { top: { dead_servers: ['c:4222'] } }, /c:4222 is listed, but does/, 'warning'],
  [
    'cannot-reconnect',
    { top: { logins: [{ member: 'n2', server: 'c:4222', outcome: 'wrong files', reason: 'TLS' }] } },
    /n2 could not connect to NATS again/,
    'warning',
  ],
  [
    'cannot-reconnect',
    { top: { logins: [{ member: 'n2', server: '', outcome: 'wrong files', reason: 'n2.yaml: invalid YAML' }] } },
    /invalid YAML/,
    'warning',
  ],
  [
    'cannot-reconnect',
    { top: { logins: [{ member: 'n2', server: '', outcome: 'wrong files', reason: 'n2.yaml: ENOENT' }] } },
    /n2 could not connect to NATS again/,
    'healthy',
  ],
  ['overlapping-stream', { top: { streams: ['KEPT'] } }, /The JetStream stream KEPT stores/],
  ['etcd-api-disconnected', { reports: { n2: { etcd_api_trouble: 'not connected' } } }, /The etcd API of n2 cannot/],
  ['mute-node', { top: { unresponsive: [{ name: 'n9', reason: 'no answer in time' }] } }, /is up, but .* n9 uses/],
  ['login-failed', { top: { login_failure: 'wrong password' } }, /--password/],
  ['no-leader', { statuses: { n1: { role: 'follower' } }, top: { has_read: false } }, /No leader is elected/],
  [
    'silent-member',
    { down: ['n3'], peers: { n3: { silent_ms: 240_000 } } },
    /n3 has been unreachable for 4 min\. One more failure will stop writes/,
  ],
  ['silent-member', { peers: { n3: { silent_ms: 5_000 } } }, /responds to this client, but its messages do not reach/],
  ['silent-member', { down: ['n3'], top: { disconnected: ['n3'] } }, /n3 is unreachable.*not connected to NATS/],
  ['member-behind', { peers: { n2: { behind_entries: 900, behind_ms: 20_000 } } }, /n2 is 900 entries behind/],
  ['restarting-member', { peers: { n2: { restarts: 4 } } }, /n2 has restarted 4 times/],
  ['unstarted-member', { down: ['n3'], peers: { n3: { state: 'unstarted' } } }, /member remove 3/],
  ['states-differ', { statuses: { n2: { errors: ['memberID:2 alarm:CORRUPT'] } } }, /hashkv/],
  [
    'leader-changes',
    {
      reports: {
        n1: { departures: departed('fell silent', 2, 3, 4) },
        n2: { departures: departed('disk stood still', 3) },
      },
    },
    /term 2: fell silent.*term 3: disk stood still.*term 4/,
  ],
  ['leader-changes', { reports: { n1: { departures: departed('handed over', 2, 3, 4, 5, 6, 7) } } }, /changed 6 times/],
  ['slow-disk', { vitals: { n2: { store_write_p50_ms: 900 } } }, /an fsync takes 900 ms/],
  ['late-event-loop', { vitals: { n3: { event_loop_delay_p50_ms: 100 } } }, /median delay was 100 ms/],
  [
    'memory',
    { statuses: { n2: { memory_in_use: 360 * MiB } }, reports: { n2: { compact_revision: 49 } } },
    /quoratectl compaction 50/,
  ],
  [
    'quota',
    {
      statuses: { n1: { db_size_in_use: 90 * MiB } },
      reports: { n1: { history_bytes: 80 * MiB, compact_revision: 50 } },
    },
    /^(?!.*quoratectl compaction).*Wait: the last compaction/,
  ],
  ['slow-disk', { vitals: { n2: { log_sync_p50_ms: 400 } } }, /disk of n2 is slow: an fsync takes 400 ms/],
  ['slow-disk', { vitals: { n2: { log_sync_under_way_ms: 5_000 } } }, /stalled for 5 s/],
  ['late-event-loop', { vitals: { n3: { event_loop_delay_max_ms: 1_500 } } }, /n3 was delayed by up to 1500 ms/],
  [
    'far-nats-server',
    { statuses: { n2: { nats_server: { address: 'west:4222', name: '', round_trip_ms: 40 } } } },
    /n2 is far from its NATS server.*west:4222, 40 ms away/,
  ],
  ['slow-link', { peers: { n2: { round_trip_ms: 300 } } }, /n2 and the leader n1.*300 ms/],
  [
    'quota',
    { statuses: { n1: { db_size_in_use: 90 * MiB } }, reports: { n1: { history_bytes: 45 * MiB } } },
    /90 %.*50 % of it is history.*quoratectl compaction 50/,
  ],
  [
    'quota',
    {
      statuses: { n1: { db_size_in_use: 99 * MiB, errors: ['memberID:1 alarm:NOSPACE'] } },
      reports: { n1: { prefixes: [{ prefix: Buffer.from('logs/'), bytes: 90 * MiB }] } },
    },
    /accepts only reads.*logs\/.* 90 MiB.*Delete keys/,
  ],
  [
    'memory',
    { statuses: { n2: { memory_in_use: 360 * MiB } }, reports: { n2: { leases: 900_000 } } },
    /n2 uses 90 % of its memory.*900,?000 leases/,
  ],
  [
    'memory',
    { statuses: { n1: { memory_in_use: 400 * MiB, errors: ['memberID:1 alarm:NOSPACE'] } } },
    /^(?!.*quota).*accepts only reads.*memory of the leader n1 is full.*more memory/,
  ],
  [
    'watcher-memory',
    { reports: { n2: { watcher_memory_in_use: 90 * MiB, watcher_memory_limit: 100 * MiB } } },
    /n2 uses 90 % of its memory for watchers.*90 MiB of 100 MiB/,
  ],
  [
    'memory',
    { statuses: { n2: { memory_in_use: 410 * MiB, errors: ['memberID:2 alarm:NOSPACE'] } } },
    /n2 is full, so puts will be rejected as soon as it becomes the leader.*quoratectl compaction/,
  ],
  ['unequal-memory', { statuses: { n3: { memory_limit: 64 * MiB } } }, /n3 has much less memory.*400 MiB.*64 MiB/],
  ['no-compaction', { statuses: { n1: { revision: 2_000_000 } } }, /--auto-compaction-retention/],
  ['little-disk', { reports: { n3: { disk_free_bytes: 50 * MiB } } }, /n3 has 50 MiB of disk space left/],
  ['no-recent-backup', { reports: { n1: { backup_interval_ms: 60_000, backup_age_ms: 600_000 } } }, /10 min old/],
  ['no-recent-backup', { statuses: { n2: { backup_error: 'no space' } } }, /backups are failing on n2.*no space/],
  ['no-recent-backup', { reports: { n1: { uptime_ms: 8 * DAY_MS } } }, /No backup has been made in 8 days/],
  [
    'certificate-ends',
    { reports: { n1: { certificates: [{ flag: 'cert-file', file: 'a.pem', left_ms: 3 * DAY_MS, lifetime_ms: 0 }] } } },
    /expires in 3 days.*a\.pem/,
  ],
  ['versions-differ', { statuses: { n3: { version: '0.2.0' } } }, /n1 and n2: 0\.1\.0.*n3: 0\.2\.0/],
  [
    'settings-differ',
    { reports: { n2: { settings: [{ flag: 'max-txn-ops', value: '9' }] } } },
    /--max-txn-ops differs.*n2: 9/,
  ],
  ['clocks-differ', { answers: { n2: { clock_offset_ms: -30_000 } } }, /n2 is 30 s behind/],
  [
    'one-nats-server',
    {
      statuses: Object.fromEntries(ALL.map((name) => [name, AT_ONE_SERVER])),
      top: { nats: { is_clustered: false, is_local: false, is_open: false } },
    },
    /three NATS servers/,
  ],
  [
    'open-to-everybody',
    { reports: { n1: { open_listeners: ['http://0.0.0.0:2379'] } } },
    /n1 accepts any client at http/,
  ],
  [
    'open-to-everybody',
    { top: { nats: { is_clustered: true, is_local: false, is_open: true } }, reports: { n1: { auth_enabled: true } } },
    /Then change the users' passwords/,
  ],
];

for (const [kind, changes, text, health] of troubles) {
  const number = troubles.filter(([other]) => other === kind).findIndex(([, other]) => other === changes) + 1;
  test(`${kind}, case ${number}`, () => {
    assert.deepEqual(kindsOf(changes), [kind]);
    const diagnosis = diagnose(examined(changes));
    const sentences = foundIn(diagnosis).flatMap(({ what, evidence, remedy }) => [what, ...evidence, ...remedy]);
    assert.match([diagnosis.verdict, ...sentences].join(' '), text);
    if (health !== undefined) assert.equal(diagnosis.health, health);
    if (health === 'healthy') assert.deepEqual(diagnosis.findings, []);
    const steps = foundIn(diagnosis)[0]?.remedy.map((step) => (step.startsWith('DANGER') ? 'D' : 's'));
    assert.match(steps?.join('') ?? '', /^s+D*$/, 'it begins with a safe step, and the dangerous ones are last');
  });
}

test('the member with the wrong peer key is named, not the members that it accuses', () => {
  const reports = { n1: { wrong_key_from: ['n3'] }, n3: { wrong_key_from: ['n1', 'n2'] } };
  const { findings } = diagnose(examined({ reports, peers: { n3: { silent_ms: 9_000 } } }));
  assert.deepEqual(
    findings.filter(({ kind }) => kind === 'wrong-peer-key').flatMap(({ members }) => members),
    ['n3'],
  );
});

test('[safety] a new cluster is never advised, because the missing members may serve elsewhere', () => {
  const isGivenUp = (top: Changes['top'], n3 = {}): boolean => {
    const changes = {
      down: ['n1', 'n2'],
      reports: { n3 },
      top: { has_read: false, disconnected: ['n1', 'n2'], ...top },
    };
    return /force-new-cluster|restore a backup|is down/i.test(JSON.stringify(diagnose(examined(changes))));
  };
  assert.ok(!isGivenUp({ local: localNode('closed') }), 'a firewall may refuse the connections');
  assert.ok(!isGivenUp({ nats: ONE_SERVER }), 'the link of a leaf node may be broken');
  assert.ok(!isGivenUp({}), 'a route between NATS servers may be broken');
  assert.ok(!isGivenUp({ local: localNode('silent') }), 'the network may be split');
  assert.ok(!isGivenUp({ local: localNode('open') }), 'they run');
  assert.ok(!isGivenUp({ nats: ONE_SERVER, disconnected: ['n1'] }), 'n2 is paused');
  assert.ok(!isGivenUp({ nats: ONE_SERVER }, { wrong_key_from: ['n2'] }), 'n2 has another key');
});

const remediesOf = (changes: Changes): string =>
  diagnose(examined(changes))
    .findings.flatMap(({ remedy }) => remedy)
    .join(' | ');

test('[safety] no deletion or compaction is advised unless keys or history are known to fill the quota', () => {
  const statuses = { n1: { db_size_in_use: 90 * MiB } };
  assert.doesNotMatch(remediesOf({ statuses }), /delete|compaction/i, 'the estimate came too late');
  assert.doesNotMatch(remediesOf({ statuses, answers: { n1: { report: null } } }), /delete|compaction/i);
  const reports = { n1: { lease_bytes: 80 * MiB } };
  assert.doesNotMatch(remediesOf({ statuses, reports }), /Delete keys|quoratectl compaction/);
});

test('a full quota on a follower is only a warning', () => {
  const statuses = { n2: { db_size_quota: 1_000, errors: ['memberID:2 alarm:NOSPACE'] } };
  assert.equal(diagnose(examined({ statuses })).health, 'warning');
});

test('two members that blame each other are not told to swap their peer keys', () => {
  const reports = { n1: { wrong_key_from: ['n2'] }, n2: { wrong_key_from: ['n1'] } };
  const remedies = remediesOf({
    reports,
    down: ['n3'],
    statuses: { n1: { role: 'follower' } },
    top: { has_read: false },
  });
  assert.match(remedies, /^Give all members the same --peer-key-file/);
  assert.doesNotMatch(remedies, /the --peer-key-file of/);
});

test('a member with damaged data is advised to be replaced, not restarted', () => {
  const local = localNode('open', { is_running: false, end: { age_ms: 9, exit_code: 4, error: 'damaged' } });
  const remedies = remediesOf({ down: ['n3'], top: { disconnected: ['n3'], local } });
  assert.match(remedies, /member replace n3/);
  assert.doesNotMatch(remedies, /n3 is stopped/);
});

test('[safety] replacing a member is not advised while it runs elsewhere, or without a quorum', () => {
  const local = localNode('open', { is_member: false });
  assert.match(remediesOf({ top: { local } }), /^Stop this node/);
  const reports = { n1: logs('name-claimed', { member: 'n2' }) };
  const top = { local, has_read: false, disconnected: ['n2', 'n3'], nats: ONE_SERVER };
  const peers = { n2: { silent_ms: 9_000 } };
  const remedies = remediesOf({ reports, peers, down: ['n2', 'n3'], statuses: { n1: { role: 'follower' } }, top });
  assert.match(remedies, /^If its old data directory still exists.*Only if you have seen on their machines/);
  assert.doesNotMatch(remedies, /member replace/);
});

test('a wiped member is recognised from its own log if the member list needs a login', () => {
  const log = logs('cluster-exists');
  const top = { local: localNode('open', { is_member: false, ...log }), member_list: [], is_report_denied: true };
  const answers = { n1: { report: null }, n2: { report: null } };
  const remedies = remediesOf({ down: ['n3'], answers, top });
  assert.match(remedies, /^If its old data directory still exists.*member replace n3`\.$/);
  const withoutQuorum = remediesOf({ down: ['n2', 'n3'], answers, top: { ...top, has_read: false } });
  assert.doesNotMatch(withoutQuorum, /member (add|replace)/);
});

test('initial members with conflicting settings are told to fix them, not to start the others', () => {
  const waiting = {
    age_ms: 1,
    code: '',
    member: '',
    text: 'waiting for all first members',
    details: '',
    advice: 'start all first members',
  };
  const nodeThatLogs = (code: LogCode) =>
    localNode('open', { is_member: false, warnings: [...logs(code).warnings, waiting] });
  for (const [code, remedy] of [
    ['restored-states-differ', /from the same file/],
    ['member-lists-differ', /same --initial-members/],
    ['duplicate-name', /another --name/],
  ] as const) {
    const remedies = remediesOf({ down: ALL, top: { local: nodeThatLogs(code) } });
    assert.match(remedies, remedy);
    assert.doesNotMatch(remedies, /start all first members|member replace/i);
  }
  const local = nodeThatLogs('restored-beside-cluster');
  const besideOldMembers = remediesOf({ down: ['n3'], top: { local, disconnected: ['n3'] } });
  assert.match(besideOldMembers, /^To keep the running cluster.*DANGER: To finish the restore/);
  assert.doesNotMatch(besideOldMembers, /n3 is stopped/);
});

test('requests that were rejected from an earlier doctor without a login are not shown as warnings', () => {
  const loggedFor = (op: string) => {
    const n1 = logs('other', { details: `op: ${op}, user: , reason: etcdserver: user name is empty, times: 1` });
    return diagnose(examined({ reports: { n1 } })).logged?.length;
  };
  assert.deepEqual(['maintenance.usage', 'cluster.list', 'kv.put'].map(loggedFor), [0, 0, 1]);
});

test('warnings that a member logged before it joined the cluster are not shown', () => {
  const n3 = logs('cluster-exists');
  assert.deepEqual(diagnose(examined({ reports: { n3 } })).logged, []);
});

test('[safety] deleting keys is not advised if they are small', () => {
  const statuses = { n1: { db_size_in_use: 99 * MiB } };
  const remediesFor = (...names: string[]): string => {
    const prefixes = names.map((name) => ({ prefix: Buffer.from(name), bytes: 57 }));
    return remediesOf({ statuses, reports: { n1: { prefixes } } });
  };
  assert.match(remediesFor('cfg/'), /a few large values/);
  assert.doesNotMatch(remediesFor('cfg/'), /Delete keys/);
  assert.match(remediesFor('a', 'b', 'c', 'd', 'e'), /Delete keys/, 'a full list leaves other keys out');
});

test('an old warning is not reported as the cause of a new problem', () => {
  const reports = {
    n1: logs('name-claimed', { member: 'n3' }),
    n2: { wrong_key_from: ['n3'] },
  };
  assert.deepEqual(kindsOf({ reports, down: ['n3'], top: { disconnected: ['n3'] } }), ['silent-member']);
});

test('a rejected peer is a finding while a member is missing, and afterwards only a logged warning', () => {
  const reports = {
    n1: logs('peer-refused', {
      text: 'a peer has a certificate that is not accepted',
      details: 'x509: certificate is valid for other',
    }),
  };
  const [first] = diagnose(examined({ reports, down: ['n3'], top: { disconnected: ['n3'] } })).findings;
  assert.match(JSON.stringify(first), /refused-peer.*valid for other.*--peer-cert-file/);
  const { health, logged } = diagnose(examined({ reports }));
  assert.equal(health, 'healthy');
  assert.match(String(logged), /^n1 logged 5 s ago: a peer has/);
});

const harmless: Readonly<Record<string, Changes>> = {
  'nothing wrong': {},
  'one NATS server that is open only to its own machine': {
    top: { nats: { is_clustered: false, is_local: true, is_open: true } },
  },
  'members at leaf nodes, which announce no NATS cluster': { top: { nats: { ...ONE_SERVER, is_local: false } } },
  'occasional slow syncs and event loop delays': {
    vitals: { n1: { log_sync_p99_ms: 600, log_sync_max_ms: 800, event_loop_delay_max_ms: 700 } },
  },
  'a member that responds to the leader, but not in time to the doctor': { down: ['n3'] },
  'a slow round trip that event loop delays explain': {
    peers: { n2: { round_trip_ms: 120 } },
    vitals: { n2: { event_loop_delay_p99_ms: 90 } },
  },
  'a member that is too busy for a new login': {
    top: { logins: [{ member: 'n2', server: 'c:4222', outcome: 'unreachable', reason: 'no answer in time' }] },
  },
  'open NATS servers that the nodes run themselves, with authentication': {
    top: { nats: { is_clustered: true, is_local: false, is_open: true } },
    statuses: { n1: { own_nats: true } },
    reports: { n1: { auth_enabled: true } },
  },
  'too few answers to tell how many NATS servers there are': {
    down: ['n2', 'n3'],
    top: { nats: { ...ONE_SERVER, is_local: false } },
  },
  'leader changes that a member knows as drills': {
    reports: {
      n1: { departures: departed('handed over', 2, 3, 4, 5, 6, 7).map((each) => ({ ...each, reason: 'drill' })) },
      n2: { departures: departed('event loop late', 2, 3, 4) },
    },
  },
  'two leader changes that several members report, and old ones': {
    reports: {
      n1: { departures: departed('fell silent', 5, 6) },
      n2: { departures: departed('fell silent', 5, 6) },
      n3: { departures: departed('fell silent', 2, 3, 4).map((each) => ({ ...each, age_ms: 900_000 })) },
    },
  },
  'a report that comes too late': { answers: { n3: { report: null } } },
  'a rolling restart': {
    reports: { n1: { departures: departed('handed over', 2, 3, 4) } },
    peers: { n2: { restarts: 1 } },
  },
  'a fresh certificate that is valid for one day': {
    reports: { n1: { certificates: [{ flag: 'cert-file', file: 'a.pem', left_ms: DAY_MS, lifetime_ms: DAY_MS }] } },
  },
  'a wrong clock at the caller': {
    answers: { n1: { clock_offset_ms: 9e4 }, n2: { clock_offset_ms: 9e4 }, n3: { clock_offset_ms: 9e4 } },
  },
  'a caller that gets no reports': {
    answers: { n1: { report: null }, n2: { report: null }, n3: { report: null } },
    top: { is_report_denied: true },
  },
};

for (const [what, changes] of Object.entries(harmless)) {
  test(`the cluster counts as healthy with ${what}`, () => {
    const { health, verdict, findings } = diagnose(examined(changes));
    assert.deepEqual(
      [health, verdict, findings],
      ['healthy', 'Cluster "quorate" is healthy: 3 members, leader n1.', []],
    );
  });
}

test('control characters in a member’s texts are escaped', () => {
  const hostile = 'a\u001b[2J\u009b\u202e\nb';
  const statuses = { n1: { name: hostile, version: hostile, backup_error: hostile } };
  const { verdict, findings, facts } = diagnose(examined({ statuses }));
  const texts = findings.flatMap(({ what, members, evidence, remedy }) => [what, ...members, ...evidence, ...remedy]);
  assert.ok(texts.includes('a\\x1b[2J\\x9b\\u{202e}\\x0ab'));
  assert.doesNotMatch([verdict, ...facts, ...texts].join(' '), /[^ -~]/);
});

test('a finding that stops requests is listed first and decides the verdict', () => {
  const changes = { down: ['n1', 'n2'], vitals: { n3: { log_sync_p50_ms: 400 } }, top: { has_read: false } };
  const { health, verdict } = diagnose(examined(changes));
  assert.deepEqual(
    [health, verdict],
    ['down', 'Cluster "quorate" is unavailable through n3. No quorum: n1 and n2 are unreachable. (1 more finding)'],
  );
});

test('a NATS server without routes is named, and forcing a new cluster is not advised', () => {
  const top = { nats: ONE_SERVER, has_read: false, disconnected: ['n1', 'n2'], server_without_routes: 'c:4222' };
  const text = JSON.stringify(diagnose(examined({ down: ['n1', 'n2'], top })).findings);
  assert.match(text, /The NATS server c:4222 has no route to another server/);
  assert.doesNotMatch(text, /force-new-cluster/);
});

test('the routes are a possible cause if the server does not show them, and no member answers through another', () => {
  const top = { has_read: false, server_with_unknown_routes: 'c:4222' };
  const { findings } = diagnose(examined({ down: ['n1', 'n2'], top }));
  assert.match(JSON.stringify(findings), /The NATS server c:4222 may have no route/);
  assert.ok(!kindsOf({ down: ['n1'], top }).includes('cut-off-server'));
  assert.deepEqual(kindsOf({ top: { ...top, has_read: true } }), []);
  assert.ok(!kindsOf({ down: ['n1', 'n2'], top, statuses: { n3: { own_nats: true } } }).includes('cut-off-server'));
  const statuses = Object.fromEntries(ALL.map((name) => [name, { ...AT_ONE_SERVER, role: 'follower' }]));
  assert.deepEqual(kindsOf({ statuses, top }), ['no-leader']);
  assert.deepEqual(kindsOf({ top: { server_without_routes: 'c:4222' } }), []);
});

test('a greeting shows routes, none, or nothing', () => {
  const shown = (connect_urls: string[], more = {}) =>
    routesShownBy({ cluster: 'c', host: '10.0.0.1', port: 4222, connect_urls, ...more });
  const two = ['10.0.0.1:4222', '10.0.0.2:4222'];
  assert.equal(routesShownBy({}), undefined);
  assert.equal(shown([]), 'unknown');
  assert.equal(shown(['10.0.0.1:4222']), 'none');
  assert.equal(shown(['10.0.0.2:4222'], { ldm: true }), 'some');
  assert.equal(shown(two), 'some');
  assert.equal(shown(two, { host: '0.0.0.0' }), 'unknown');
});

test('the cluster is called down if the members that do not answer are too few to have a leader', () => {
  const statuses = { n1: { role: 'follower' }, n2: { role: 'follower' } } as const;
  assert.match(diagnose(examined({ down: ['n3'], statuses, top: { has_read: false } })).verdict, /is down/);
});

test('each kind of finding and each alert has a section in the manual', () => {
  const read = (path: string): string => readFileSync(path, 'utf8');
  const all = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map(([, found = '']) => found);
  const anchors = all(read('docs/troubleshooting.md'), /^### (.*)/gm).map((title) =>
    title.toLowerCase().replaceAll(' ', '-'),
  );
  const kinds = readdirSync('doctor/rules').flatMap((file) =>
    all(read(`doctor/rules/${file}`), /(?:down|warning|replicaRule|\))\(\s*'([\w-]+)'/g),
  );
  const alerts = readdirSync('deploy/prometheus')
    .map((file) => read(`deploy/prometheus/${file}`))
    .join('');
  const linked = all(alerts, /docs\/troubleshooting\.md#([\w-]+)/g);
  assert.ok(kinds.length > 20);
  assert.equal(linked.length, all(alerts, /- alert: (\w+)/g).length);
  assert.deepEqual(
    [...kinds, ...linked].filter((kind) => !anchors.includes(kind)),
    [],
  );
});

test('[safety] the cluster is not called down, nor its data lost, while the missing members may run', () => {
  const down = ['n1', 'n2'];
  const unlisted = { down, answers: { n3: { report: null } }, top: { has_read: false, member_list: [] } };
  const following = { down: ['n1'], statuses: { n2: { leader: 1n }, n3: { leader: 1n } }, top: { has_read: false } };
  for (const changes of [unlisted, following]) assert.doesNotMatch(diagnose(examined(changes)).verdict, /is down/);
  assert.doesNotMatch(remediesOf({ down, top: { has_read: false, disconnected: ['n1'] } }), /disaster-recovery/);
});
