/** `make-mirror`: copies keys to another cluster, and then each change, for as long as it runs. */
import type { Command } from 'commander';
import type { Client } from '../../../../client/types.js';
import { fromText, NUL } from '../../../../common/base/bytes.js';
import { every } from '../../../../server/process/clock.js';
import { badArguments, CommandFailure, exitCodes } from '../../command-error.js';
import { boolFlag, countFlag, fileFlag, nameFlag, secretFlag, textFlag } from '../../command-line/flags.js';
import type { Globals } from '../../globals.js';
import { quote } from '../../go-format/quote.js';
import { completeLogin, NO_LOGIN } from '../../cluster/login.js';
import { mirror } from './mirror-sync.js';
import { defineCommand } from '../../command-context.js';
import type { CommandContext, Run } from '../../command-context.js';
import { revisionFlag, startOf, type WithTime } from '../history/revision-flag.js';

interface MirrorFlags {
  readonly prefix: string;
  readonly rev: number;
  readonly maxTxnOps: number;
  readonly prune: boolean;
  readonly destPrefix: string;
  readonly noDestPrefix: boolean;
  readonly destServers: string;
  readonly destClusterName: string;
  readonly destUser: string;
  readonly destPassword: string;
  readonly destAsNatsUser: string;
  readonly destNatsUser: string;
  readonly destNatsPassword: string;
  readonly destNatsToken: string;
  readonly destNatsNkey: string;
  readonly destNatsCreds: string;
  readonly destInboxPrefix: string;
  readonly destCacert: string;
  readonly destCert: string;
  readonly destKey: string;
}

const description = `Copies the keys to another Quorate, and then every change, until it is
interrupted. The number of keys that were written is shown every 30 seconds.
Leases are not copied: a key is deleted there when it is deleted here.

Begun again, it deletes there what was deleted here meanwhile, as far as this
cluster's history tells: of what was compacted nothing is known. It names what it
leaves, and --prune deletes that too: all keys there that are not here.

The other cluster is named by --dest-servers, --dest-cluster-name or both.
Without --dest-servers it hangs on the same NATS servers, with the same way in;
with them the --dest-… flags say how to get in. Another cluster has its own
users: name one with --dest-user or --dest-as-nats-user.`;

const REPORT_MS = 30_000;
/** The mirror ends if the destination does not accept a change within this time. */
const TIMEOUT_MS = 60_000;
const TXN_OPS_MAX = 128;

export const makeMirrorCommand = (): Command =>
  defineCommand('make-mirror', 'Makes a mirror at the destination cluster', makeMirror)
    .usage('[options]')
    .summary(description)
    .addOption(textFlag('--prefix', '', 'Key-value prefix to mirror'))
    .addOption(revisionFlag('--rev', 'Specify the kv revision to start to mirror'))
    .addOption(
      countFlag(
        '--max-txn-ops',
        'Maximum number of operations permitted in a transaction during syncing updates',
      ).default(TXN_OPS_MAX),
    )
    .addOption(boolFlag('--prune', false, 'first delete all keys under the prefix there that are not here'))
    .addOption(textFlag('--dest-prefix', '', 'destination prefix to mirror a prefix to a different prefix there'))
    .addOption(boolFlag('--no-dest-prefix', false, 'mirror key-values to the root of the destination cluster'))
    .addOption(nameFlag('--dest-servers', '', 'NATS servers of the destination cluster, separated by commas'))
    .addOption(nameFlag('--dest-cluster-name', '', 'name of the destination cluster (default: that of this one)'))
    .addOption(secretFlag('--dest-user', 'name[:password] of a user of the destination cluster'))
    .addOption(secretFlag('--dest-password', 'password of --dest-user, which is then taken whole as the name'))
    .addOption(nameFlag('--dest-as-nats-user', '', 'be this user there without a password, if NATS permits it'))
    .addOption(nameFlag('--dest-nats-user', '', 'user name for the NATS servers there'))
    .addOption(secretFlag('--dest-nats-password', 'password for the NATS servers there'))
    .addOption(secretFlag('--dest-nats-token', 'token for the NATS servers there'))
    .addOption(fileFlag('--dest-nats-nkey', 'file with an nkey seed for the NATS servers there'))
    .addOption(fileFlag('--dest-nats-creds', 'NATS credentials file for the servers there'))
    .addOption(nameFlag('--dest-inbox-prefix', '', 'subjects on which answers come there begin with this'))
    .addOption(fileFlag('--dest-cacert', 'verify certificates of the NATS servers there using this CA bundle'))
    .addOption(fileFlag('--dest-cert', 'identify secure client there using this TLS certificate file'))
    .addOption(fileFlag('--dest-key', 'identify secure client there using this TLS key file'));

const makeMirror: Run<WithTime<MirrorFlags>> = async (context, words, typed) => {
  const flags = { ...typed, rev: await startOf(context, typed.rev) };
  if (words.length > 0) throw wrongDestination(`"${words[0] ?? ''}" is an argument`);
  if (flags.destServers === '' && flags.destClusterName === '') throw wrongDestination('none is named');
  if (flags.noDestPrefix && flags.destPrefix !== '') {
    throw badArguments('`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one');
  }
  if (flags.maxTxnOps < 1) throw badArguments(`--max-txn-ops is ${flags.maxTxnOps}; it must be above 0`);
  const from = fromText(flags.prefix);
  const to = fromText(flags.noDestPrefix ? '' : flags.destPrefix || flags.prefix);
  const source = await context.client();
  const destination = await connectDestination(context, flags);
  await refuseItself(source, destination, from, to);
  const { terminal } = context;
  terminal.exitWhenOutputCloses(exitCodes.io);
  let total = 0;
  every(REPORT_MS, () => {
    terminal.out(`${total}\n`);
    terminal.flush();
  });
  const settings = { from, to, revision: flags.rev, operationsMax: flags.maxTxnOps, prune: flags.prune };
  await mirror(
    source,
    destination,
    { ...settings, timeout_ms: TIMEOUT_MS },
    {
      copied: (count) => (total += count),
      left: (keys) => terminal.complain(leftText(keys)),
    },
  );
  throw new CommandFailure(exitCodes.error, 'quorate: make-mirror: the watch ended');
};

function leftText(keys: readonly Uint8Array[]): string {
  const [first = NUL, ...more] = keys;
  const which = more.length === 0 ? quote(first) : `${quote(first)} and ${more.length} more`;
  return (
    `Warning: ${which} at the destination: not at the source, and its history does not say that it was. ` +
    'Left alone; --prune deletes such keys\n'
  );
}

const wrongDestination = (what: string): CommandFailure =>
  badArguments(
    `make-mirror takes its destination from --dest-servers (NATS servers), --dest-cluster-name or both, and ${what}`,
  );

/** [safety] The source's password or token is sent to no other cluster. */
async function connectDestination(context: CommandContext, flags: MirrorFlags): Promise<Client> {
  const there = destinationOf(context.globals, flags);
  const given = { ...NO_LOGIN, user: flags.destUser, password: flags.destPassword, asNatsUser: flags.destAsNatsUser };
  const isSameCluster = flags.destServers === '' && there.clusterName === context.globals.clusterName;
  const isSameUser = isSameCluster && given.user === '' && given.asNatsUser === '';
  const login = isSameUser ? await context.login() : await completeLogin(given, context.terminal, 'dest-');
  return context.connect({ ...there, ...login });
}

/** A destination with its own servers uses its own credentials. */
function destinationOf(globals: Globals, flags: MirrorFlags): Globals {
  const clusterName = flags.destClusterName === '' ? globals.clusterName : flags.destClusterName;
  const there = { ...globals, clusterName, replica: '', commandTimeout: Math.max(globals.commandTimeout, TIMEOUT_MS) };
  if (flags.destServers === '') return there;
  return {
    ...there,
    servers: flags.destServers,
    natsUser: flags.destNatsUser,
    natsPassword: flags.destNatsPassword,
    natsToken: flags.destNatsToken,
    natsNkey: flags.destNatsNkey,
    natsCreds: flags.destNatsCreds,
    inboxPrefix: flags.destInboxPrefix,
    cacert: flags.destCacert,
    cert: flags.destCert,
    key: flags.destKey,
  };
}

/** Writing into the range that is read would copy the same keys for ever. */
async function refuseItself(source: Client, destination: Client, from: Uint8Array, to: Uint8Array): Promise<void> {
  const [here, there] = await Promise.all(
    [source, destination].map(({ kv }) => kv.get(NUL, { keysOnly: true, limit: 1 })),
  );
  if (here?.header.clusterId !== there?.header.clusterId) return;
  const [shorter, longer] = from.length < to.length ? [from, to] : [to, from];
  if (!shorter.every((byte, at) => byte === longer[at])) return;
  throw badArguments(
    'make-mirror: the destination is the same cluster, and what it mirrors there begins with the same prefix; ' +
      'give another --dest-prefix, or another cluster with --dest-servers or --dest-cluster-name',
  );
}
