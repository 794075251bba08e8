/** `make-mirror`: copies keys to another cluster, and then each change, for as long as it runs. */
import type { Command } from 'commander';
import type { Client, ResponseHeader } from '../../../../client/types.js';
import { fromText, NUL } from '../../../../common/base/bytes.js';
import { every } from '../../../../server/system/clock.js';
import { badArguments, CommandFailure, exitCodes } from '../../command-error.js';
import { boolFlag, countFlag, fileFlag, nameFlag, secretFlag, textFlag } from '../../command-line/flags.js';
import type { Globals } from '../../globals.js';
import { quote } from '../../go-format/quote.js';
import { completeLogin, NO_LOGIN } from '../../cluster/login.js';
import { firstRevisionOf } from './first-run.js';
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

const description = `Copies the keys, then every change, until interrupted. Prints the number of keys written every 30
seconds. Leases are not copied: a key is deleted at the destination when the source deletes it.

The first run replays no earlier deletion, unless --rev asks for it. A later run replays those since
the first that the source has not yet compacted; it finds the first in ~/.config/quorate/mirror/.
Other extra keys at the destination stay, with a warning; --prune deletes those without a lease.

Name the destination with --dest-servers, --dest-cluster-name or both. Without --dest-servers, the
source's NATS servers and credentials are used. The destination has its own users: log in with
--dest-user or --dest-as-nats-user.`;

const REPORT_MS = 30_000;
/** The mirror ends if the destination does not accept a change within this time. */
const TIMEOUT_MS = 60_000;
const TXN_OPS_MAX = 128;

export const makeMirrorCommand = (): Command =>
  defineCommand('make-mirror', 'Copy keys to another cluster, and keep them in sync', makeMirror)
    .summary(description)
    .addOption(textFlag('--prefix <prefix>', '', 'Copy only keys with this prefix'))
    .addOption(revisionFlag('--rev', 'Skip the initial copy, and start at this revision or time'))
    .addOption(countFlag('--max-txn-ops', 'Most operations per write to the destination').default(TXN_OPS_MAX))
    .addOption(boolFlag('--prune', false, 'First delete keys under the prefix that the source lacks'))
    .addOption(textFlag('--dest-prefix <prefix>', '', 'Replace --prefix with this in the copied keys'))
    .addOption(boolFlag('--no-dest-prefix', false, 'Strip --prefix from the copied keys'))
    .addOption(nameFlag('--dest-servers <urls>', '', "Destination's NATS servers, comma-separated"))
    .addOption(nameFlag('--dest-cluster-name <name>', '', "Destination's cluster name (default: the source's)"))
    .addOption(secretFlag('--dest-user <name[:password]>', 'User to log in as at the destination'))
    .addOption(secretFlag('--dest-password <password>', 'Password for --dest-user'))
    .addOption(nameFlag('--dest-as-nats-user <name>', '', 'Like --as-nats-user, for the destination'))
    .addOption(nameFlag('--dest-nats-user <name>', '', 'NATS user name for the destination'))
    .addOption(secretFlag('--dest-nats-password <password>', 'NATS password for the destination'))
    .addOption(secretFlag('--dest-nats-token <token>', 'NATS token for the destination'))
    .addOption(fileFlag('--dest-nats-nkey', 'NATS nkey seed file for the destination'))
    .addOption(fileFlag('--dest-nats-creds', 'NATS credentials file for the destination'))
    .addOption(nameFlag('--dest-inbox-prefix <prefix>', '', 'Prefix of reply subjects at the destination'))
    .addOption(fileFlag('--dest-cacert', "CA file for verifying the destination's NATS servers"))
    .addOption(fileFlag('--dest-cert', 'Client certificate for the destination'))
    .addOption(fileFlag('--dest-key', 'Private key for --dest-cert'));

const makeMirror: Run<WithTime<MirrorFlags>> = async (context, words, typed) => {
  const flags = { ...typed, rev: await startOf(context, typed.rev) };
  if (words.length > 0) throw wrongDestination(`unexpected argument "${words[0] ?? ''}"`);
  if (flags.destServers === '' && flags.destClusterName === '') throw wrongDestination('no destination');
  if (flags.noDestPrefix && flags.destPrefix !== '') {
    throw badArguments('`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one');
  }
  if (flags.maxTxnOps < 1) throw badArguments(`--max-txn-ops is ${flags.maxTxnOps}; it must be above 0`);
  const from = fromText(flags.prefix);
  const destPrefix = flags.noDestPrefix ? '' : flags.destPrefix || flags.prefix;
  const to = fromText(destPrefix);
  const source = await context.client();
  const destination = await connectDestination(context, flags);
  const [here, there] = await Promise.all([headerOf(source), headerOf(destination)]);
  if (here.clusterId === there.clusterId) refuseOverlap(from, to);
  const names = [here.clusterId, there.clusterId, flags.prefix, destPrefix].map(String);
  const since = firstRevisionOf(context.environment, names, flags.rev > 1 ? flags.rev : here.revision + 1);
  const { terminal } = context;
  terminal.exitWhenOutputCloses(exitCodes.io);
  let total = 0;
  every(REPORT_MS, () => {
    if (terminal.isBacklogged()) return;
    terminal.out(`${total}\n`);
    terminal.flush();
  });
  const settings = { from, to, revision: flags.rev, operationsMax: flags.maxTxnOps, prune: flags.prune };
  await mirror(
    source,
    destination,
    { ...settings, since, timeout_ms: TIMEOUT_MS },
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
  return `Warning: keeping ${which} at the destination, which the source lacks; --prune deletes such keys\n`;
}

const wrongDestination = (what: string): CommandFailure =>
  badArguments(
    `make-mirror: ${what}; name the destination with --dest-servers (NATS servers), --dest-cluster-name or both`,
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

const headerOf = async ({ kv }: Client): Promise<ResponseHeader> =>
  (await kv.get(NUL, { keysOnly: true, limit: 1 })).header;

/** Writing into the range that is read would copy the same keys for ever. */
function refuseOverlap(from: Uint8Array, to: Uint8Array): void {
  const [shorter, longer] = from.length < to.length ? [from, to] : [to, from];
  if (!shorter.every((byte, at) => byte === longer[at])) return;
  throw badArguments(
    'make-mirror: the destination is the same cluster, and the two prefixes overlap; ' +
      'use another --dest-prefix, or another cluster with --dest-servers or --dest-cluster-name',
  );
}
