/** The project's rules as tables: allowed imports and entry points. */

export interface Layer {
  /** Paths beginning so are in this layer; the first layer that fits is a file's own. */
  readonly prefix: string;
  /** What its files may import, by the beginning of the path. */
  readonly imports: readonly string[];
  /** Packages, each for the files whose path it fits. `node:` stands for all of Node's own. */
  readonly packages: Readonly<Record<string, RegExp>>;
}

const all = /./;
const belowClient = ['actors/', 'transport/', 'store/', 'machines/', 'common/'];
const serverAndBelow = ['server/', 'client/', ...belowClient];

export const layers: readonly Layer[] = [
  {
    prefix: 'common/',
    imports: ['common/'],
    packages: { '@msgpack/msgpack': /\/codec\.ts$/ },
  },
  { prefix: 'machines/', imports: ['machines/', 'common/'], packages: { xstate: all } },
  {
    prefix: 'store/',
    imports: ['store/', 'common/'],
    packages: {
      'node:': all,
      rocksdb: /\/package-rocksdb\.ts$/,
      '@harperfast/rocksdb-js': /\/package-rocksdb-js\.ts$/,
      'sorted-btree': all,
      '@node-rs/crc32': all,
      protobufjs: /^store\/etcd-file\//,
      yauzl: /\/unpack\.ts$/,
    },
  },
  {
    prefix: 'transport/nats/',
    imports: ['transport/', 'machines/nats/', 'common/'],
    packages: { 'node:': all, nats: all, xstate: /\/connection\.ts$/ },
  },
  {
    prefix: 'transport/',
    imports: ['transport/', 'common/'],
    packages: {
      'node:': all,
      '@msgpack/msgpack': all,
      '@node-rs/crc32': all,
      protobufjs: /^transport\/etcd-api\//,
    },
  },
  {
    // The archive's writer uses the store's formats. It reaches files only through the Disk port.
    prefix: 'actors/backup-schedule/archive/',
    imports: [
      'actors/',
      'machines/',
      'common/',
      'store/archive/',
      'store/apply/applied-command.ts',
      'store/engine/ports.ts',
      'store/member-file-name.ts',
      'store/state/revision-record.ts',
    ],
    packages: {},
  },
  {
    prefix: 'actors/shared/',
    imports: [
      'actors/shared/',
      'machines/',
      'common/',
      'store/ports.ts',
      'store/errors.ts',
      'store/engine/ports.ts',
      'store/archive/moment.ts',
      'store/archive/types.ts',
      'transport/ports/',
    ],
    packages: { xstate: all },
  },
  {
    prefix: 'actors/',
    imports: ['actors/', 'machines/', 'common/', 'store/ports.ts', 'store/errors.ts', 'transport/ports/'],
    packages: { xstate: all },
  },
  {
    prefix: 'client/',
    imports: [
      'client/',
      'machines/',
      'common/',
      'transport/ports/',
      'transport/wire/codec.ts',
      'transport/wire/batch.ts',
      'transport/wire/member-info.ts',
      'transport/wire/origins.ts',
      'transport/wire/write-groups.ts',
      'transport/wire/piece-headers.ts',
      'transport/wire/probe.ts',
      'transport/wire/watch-responses.ts',
      'transport/wire/watch-requests.ts',
      'transport/subjects.ts',
      'transport/nats/link.ts',
      'transport/nats/link/borrowed-link.ts',
    ],
    packages: { xstate: all, '@jest/diff-sequences': /\/edits\.ts$/ },
  },
  {
    // It runs in a browser: it knows only the types of what its server sends.
    prefix: 'inspector/page/',
    imports: [
      'inspector/page/',
      'inspector/feed.ts',
      'inspector/keys/protocol.ts',
      'common/base/binary-search.ts',
      'common/base/bytes.ts',
      'common/base/file-text.ts',
      'common/text/',
      'common/api/inspection.ts',
      'common/api/actor-summaries.ts',
      'common/compat/feed-names.ts',
      'doctor/incidents/',
      'doctor/rules/examination.ts',
      'machines/chart-labels.ts',
    ],
    packages: { react: all, 'react-dom': all, elkjs: all },
  },
  { prefix: 'playground/player/', imports: ['playground/player/', 'machines/', 'common/'], packages: { xstate: all } },
  {
    prefix: 'playground/explain/',
    imports: ['playground/explain/', 'playground/player/', 'machines/', 'common/'],
    packages: {},
  },
  { prefix: 'playground/course/', imports: ['playground/course/', 'playground/player/'], packages: {} },
  {
    prefix: 'playground/page/',
    imports: ['playground/', 'docs/raft-step-by-step.md', 'inspector/page/', 'machines/', 'common/'],
    packages: { react: all, 'react-dom': all },
  },
  {
    prefix: 'doctor/incidents/',
    imports: [
      'doctor/incidents/',
      'doctor/rules/examination.ts',
      'common/log-codes.ts',
      'common/reasons.ts',
      'common/text/',
    ],
    packages: {},
  },
  { prefix: 'doctor/rules/', imports: ['doctor/rules/', 'machines/', 'common/'], packages: {} },
  {
    prefix: 'doctor/',
    imports: ['doctor/', 'server/', 'client/internal.ts', ...belowClient],
    packages: { 'node:': all },
  },
  {
    prefix: 'replica/',
    imports: ['replica/', 'server/', 'client/internal.ts', ...belowClient],
    packages: { 'node:': all, xstate: /\/core\// },
  },
  {
    prefix: 'server/',
    imports: ['server/', 'client/internal.ts', ...belowClient],
    packages: {
      'node:': all,
      tsyringe: /\/container\.ts$/,
      'reflect-metadata': /\/(container|certificate)\.ts$/,
      '@peculiar/x509': /\/certificate\.ts$/,
      commander: /\/help-page\.ts$/,
      bcryptjs: all,
      'fast-jwt': all,
      yaml: all,
      'pino-pretty': all,
      koffi: /^server\/system\/libc\.ts$/,
      'prom-client': /^server\/metrics\//,
    },
  },
  { prefix: 'test-kit/', imports: ['test-kit/', ...serverAndBelow], packages: { 'node:': all, bcryptjs: all } },
  { prefix: 'inspector/', imports: ['inspector/', 'doctor/', ...serverAndBelow], packages: { 'node:': all } },
  {
    prefix: 'cli/',
    imports: ['cli/', 'inspector/', 'test-kit/', 'doctor/', 'replica/', ...serverAndBelow],
    packages: { 'node:': all, commander: all, yaml: all, 'cli-table3': all, 'stream-json': all, 'stream-chain': all },
  },
  {
    prefix: 'scripts/',
    imports: ['cli/', 'inspector/', 'replica/', 'test-kit/test-server/', 'scripts/', ...serverAndBelow],
    packages: { 'node:': all },
  },
  { prefix: 'examples/11-raft.ts', imports: ['machines/index.ts'], packages: { xstate: all } },
  {
    prefix: 'examples/',
    imports: ['client/', 'examples/'],
    packages: { 'node:': all, xstate: all, nats: /partitions\.ts$/, croner: /cron\.ts$/ },
  },
];

export const folder_files_max = 25;

/** The only files that may do nothing but pass on what others export. */
export const entryFiles: readonly string[] = [
  'client/index.ts',
  'client/internal.ts',
  'machines/index.ts',
  'test-kit/testing/index.ts',
];

/** Begun by a command of their own (package.json, deploy/bin) or by users of the package. */
export const entrances: readonly RegExp[] = [
  /^(cli|scripts\/docs-gen)\/main\.ts$/,
  /^server\/auth\/bcrypt-worker\.ts$/,
  /^(inspector|playground)\/page\/main\.tsx$/,
  /^cli\/quoratectl\/(main|job\/guard)\.ts$/,
  /^(client|test-kit\/testing)\/index\.ts$/,
  /^machines\/index\.ts$/,
  /^transport\/(nats\/link\/no-dialler|wire\/crc32\.browser)\.ts$/,
  /\.test\.ts$/,
  /^test\/support\/failed-assertions\.ts$/,
  /^test\/.*\bmain\.ts$/,
  /^examples\//,
];
