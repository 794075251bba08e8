/**
 * Renews the certificates of nodes and clients. A new authority is added to the trusted ones, so that old and new
 * certificates both work until `--drop-old-ca`.
 */
import { existsSync } from 'node:fs';
import { listed } from '../../../common/text/amounts.js';
import { ConfigError } from '../../../server/config/config.js';
import { quoted, readPath } from '../../../server/config/spellings.js';
import { pemOf } from '../../../transport/nats/access-files.js';
import { isContent } from '../../../transport/nats/given-content.js';
import { appPath, CLIENT_TLS_FLAGS, clientTls } from '../client-files.js';
import type { ExistingCluster } from '../existing.js';
import type { NodeFolder } from '../folder/node-folder.js';
import { ADMIN } from '../logins.js';
import { type ChangeValues, TLS_FLAGS, type TlsFlag } from '../options.js';
import type { Flags, FlagsFor } from '../plan.js';
import { initCommand, RELOAD_NATS, setupStep, type Step } from '../steps.js';
import { changedNodesSteps, deploySteps, type Outcome } from './outcome.js';
import { certificatesIn, givenPem, isAuthorityFlag, isTrusted, notIn, PAIRS, requirePairs } from './pem.js';

/** A node, the administrator or an application. */
interface Holder {
  readonly name: string;
  /** Undefined if the folder has no such file for it. */
  read(flag: TlsFlag): string | undefined;
  write(flag: TlsFlag, pem: string): void;
}

/** A file of one holder, before the change. */
interface Replaced {
  readonly holder: Holder;
  readonly flag: TlsFlag;
  readonly before: string;
}

const nodeHolder = ({ draft }: ExistingCluster, node: NodeFolder): Holder => ({
  name: node.name,
  read: (flag) => {
    const path = node.fileOf(flag);
    return path !== undefined && draft.has(path) ? pemOf(draft.bytes(path)) : undefined;
  },
  write: (flag, pem) => node.replace(node.fileOf(flag) ?? '', pem),
});

/** The operator may have put a path in place of the content. */
const ifContent = (value: string | undefined): string | undefined => (isContent(value) ? value : undefined);

const adminHolder = ({ context }: ExistingCluster): Holder => ({
  name: ADMIN,
  read: (flag) => (context.exists ? ifContent(context.flags[flag]) : undefined),
  write: (flag, pem) => context.set(flag, pem),
});

function appHolder(cluster: ExistingCluster, name: string): Holder {
  const optionOf = (flag: TlsFlag) =>
    CLIENT_TLS_FLAGS.filter((each) => each === flag).map((each) => clientTls[each])[0];
  return {
    name,
    read: (flag) => {
      const option = optionOf(flag);
      return option && ifContent(cluster.app(name).tls?.[option]);
    },
    write: (flag, pem) => cluster.changeApp(name, { tls: { ...cluster.app(name).tls, [optionOf(flag) ?? '']: pem } }),
  };
}

const holdersOf = (cluster: ExistingCluster): readonly Holder[] => [
  adminHolder(cluster),
  ...cluster.nodes.map((node) => nodeHolder(cluster, node)),
  ...cluster.appsWithFile.map((name) => appHolder(cluster, name)),
];

/** The TLS flags of a new client. It trusts what the others trust, but a certificate must be its own. */
export function newClientTls(cluster: ExistingCluster, given: Flags): Flags {
  const holders = holdersOf(cluster);
  const flags: Record<string, string> = {};
  for (const flag of CLIENT_TLS_FLAGS.filter((each) => each in given)) flags[flag] = givenPem(flag, given);
  const cacert = flags['cacert'] ?? holders.map((holder) => holder.read('cacert')).find(Boolean);
  if ('cert' in cluster.first.config.flags && !('cert' in flags)) {
    throw new ConfigError('the clients of this cluster show NATS a certificate: add --cert and --key');
  }
  return cacert === undefined ? flags : { ...flags, cacert };
}

export function renewCertificates(cluster: ExistingCluster, values: ChangeValues, flagsFor: FlagsFor): Outcome {
  cluster.requireAllNodes();
  const flags = TLS_FLAGS.filter((flag) => flag in flagsFor(''));
  const dropsOld = values['drop-old-ca'] === true;
  if (dropsOld && !flags.some(isAuthorityFlag)) {
    throw new ConfigError(
      '--drop-old-ca needs the authority to keep: add --cacert, --trusted-ca-file or --peer-trusted-ca-file',
    );
  }
  const holders = holdersOf(cluster);
  const unused = flags.find((flag) => holders.every((holder) => holder.read(flag) === undefined));
  if (unused !== undefined) throw new ConfigError(`--${unused}: ${cluster.folder} has no such file to renew`);
  const checkTrust = trustCheck(holders);
  const skipped = holders.filter((holder) => lacksFiles(holder, flagsFor));
  const isOnlyOne = (holder: Holder) => flags.some((flag) => !isAuthorityFlag(flag) && holder.read(flag) !== undefined);
  // If no file is there, the path is wrong, and reading it says so.
  const kept = skipped.length < holders.filter(isOnlyOne).length ? skipped : [];
  const replaced = holders.flatMap((holder) => {
    const own = flags.filter((flag) => isAuthorityFlag(flag) || !kept.includes(holder));
    return renew(holder, own, flagsFor(holder.name), dropsOld);
  });
  checkTrust();
  const names = [...new Set(replaced.map(({ holder }) => holder.name))];
  const lost = cluster.apps.filter((app) => !cluster.appsWithFile.includes(app));
  const notes = [
    names.length > 0 ? `Changed the TLS files of ${listed(names)}.` : `${cluster.folder} has these files already.`,
    ...kept.map(({ name }) => `Kept the certificate of ${name}, because there is no new one.`),
    ...lost.map((app) => `${cluster.draft.shown(appPath(app))} is missing, so change the files of ${app} yourself.`),
    ...holdersWithPaths(cluster, flags).map(
      (name) => `${name} names TLS files outside the folder: change those yourself.`,
    ),
  ];
  return { notes, steps: stepsAfter(cluster, replaced, flagsFor('{name}')) };
}

/** With `{name}` in the path, a certificate can be renewed for only some holders. */
function lacksFiles(holder: Holder, flagsFor: FlagsFor): boolean {
  const given = flagsFor(holder.name);
  const own = PAIRS.flat().filter((flag) => flag in given && holder.read(flag) !== undefined);
  const isMissing = (flag: TlsFlag) => given[flag] !== flagsFor('')[flag] && !existsSync(readPath(given[flag] ?? ''));
  return own.length > 0 && own.every(isMissing);
}

function holdersWithPaths(cluster: ExistingCluster, flags: readonly TlsFlag[]): readonly string[] {
  const isPath = (value: string | undefined): boolean => value !== undefined && !isContent(value);
  const ofClients = CLIENT_TLS_FLAGS.filter((flag) => flags.includes(flag));
  const isOutside = (node: NodeFolder, flag: TlsFlag) =>
    flag in node.config.flags && !nodeHolder(cluster, node).read(flag);
  return [
    ...(ofClients.some((flag) => isPath(cluster.context.flags[flag])) ? [ADMIN] : []),
    ...cluster.nodes.filter((node) => flags.some((flag) => isOutside(node, flag))).map(({ name }) => name),
    ...cluster.appsWithFile.filter((app) => ofClients.some((flag) => isPath(cluster.app(app).tls?.[clientTls[flag]]))),
  ];
}

function renew(holder: Holder, flags: readonly TlsFlag[], given: Flags, dropsOld: boolean): readonly Replaced[] {
  const replaced: Replaced[] = [];
  for (const flag of flags) {
    const before = holder.read(flag);
    if (before === undefined) continue;
    const pem = givenPem(flag, given);
    const added = notIn(pem, before).map((certificate) => certificate.toString());
    const after = isAuthorityFlag(flag) && !dropsOld ? [...added, before].join('') : pem;
    if (after === before) continue;
    holder.write(flag, after);
    replaced.push({ holder, flag, before });
  }
  const ifReplaced = (flag: TlsFlag) => (replaced.some((each) => each.flag === flag) ? holder.read(flag) : undefined);
  requirePairs(holder.name, ifReplaced, (flag) => holder.read(flag));
  return replaced;
}

/**
 * [safety] Call the result after the change. It throws if a node's certificate was trusted, and no longer is. The nodes
 * get their files one after another, so they must trust a new peer certificate before the change too.
 */
function trustCheck(holders: readonly Holder[]): () => void {
  const checks: (() => void)[] = [];
  for (const [shown, trusted] of [
    ['cert-file', 'cacert'],
    ['peer-cert-file', 'peer-trusted-ca-file'],
  ] as const) {
    const verifiers = holders.filter((holder) => holder.read(trusted) !== undefined);
    for (const node of holders) {
      for (const verifier of verifiers) {
        const before = verifier.read(trusted) ?? '';
        if (!isTrusted(node.read(shown) ?? '', before)) continue;
        checks.push(() => {
          const bundles = [verifier.read(trusted) ?? '', ...(trusted === 'cacert' ? [] : [before])];
          if (bundles.every((bundle) => isTrusted(node.read(shown) ?? '', bundle))) return;
          throw new ConfigError(
            `${verifier.name} would not trust the ${shown} of ${node.name}. Change the authority in three runs: ` +
              `first --${trusted}, then --${shown} with its key, and last --${trusted} with --drop-old-ca`,
          );
        });
      }
    }
  }
  return () => checks.forEach((check) => check());
}

/** Clients go before nodes: `setup.sh` tries the new files at each NATS server, and clients verify the nodes. */
function stepsAfter(cluster: ExistingCluster, replaced: readonly Replaced[], given: Flags): readonly Step[] {
  const now = ({ holder, flag }: Replaced): string => holder.read(flag) ?? '';
  const issuerOf = (pem: string) => certificatesIn(pem)[0]?.issuer;
  const widened = replaced.filter(
    (each) =>
      isAuthorityFlag(each.flag) &&
      notIn(now(each), each.before).length > 0 &&
      notIn(each.before, now(each)).length === 0,
  );
  const authorities = [...new Set(widened.map(({ flag }) => flag))];
  const hasNewCa = authorities.includes('cacert') && cluster.nats !== 'own';
  const hasNewIssuer = replaced.some(
    (each) => each.flag === 'cert' && (hasNewCa || issuerOf(now(each)) !== issuerOf(each.before)),
  );
  const changed = (name: string): boolean => replaced.some(({ holder }) => holder.name === name);
  const steps: Step[] = [];
  if (hasNewIssuer) {
    steps.push([
      'Append the new authority to the ca_file of each NATS server, if it is not there yet, and reload the server:',
      RELOAD_NATS,
    ]);
  }
  if (changed(ADMIN)) steps.push(setupStep(cluster, 'Save the new files in your context, and try them'));
  steps.push(...deploySteps(cluster, cluster.appsWithFile.filter(changed)));
  steps.push(...changedNodesSteps(cluster, "Install the files on each member's machine. The nodes keep running."));
  if (hasNewCa) {
    steps.push([
      'Only now give each NATS server a certificate of the new authority, and reload the server:',
      RELOAD_NATS,
    ]);
  }
  if (authorities.length > 0) {
    const shown = (flag: TlsFlag): string => (isContent(given[flag]) ? 'FILE' : quoted(given[flag] ?? ''));
    const flags = authorities.map((flag) => `--${flag} ${shown(flag)}`).join(' ');
    steps.push([
      'When all certificates are of the new authority, stop trusting the old one:',
      initCommand(cluster, `${flags} --drop-old-ca`),
    ]);
  }
  return steps;
}
