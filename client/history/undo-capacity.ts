/**
 * Finds out, before the first write, whether an undo or an import fits the storage quota and the *rules* of
 * `--limits-file`. A rule limits the bytes or the keys below each prefix that its pattern matches.
 */
import { detailedError, type QuorateError } from '../../common/api/errors.js';
import { type LimitRule, LimitRules } from '../../common/api/limit-rules.js';
import { pairBytes } from '../../common/api/sizes.js';
import { concatBytes } from '../../common/base/bytes.js';
import { grouped } from '../../common/text/amounts.js';
import type { CallOptions, Client, RuleUsage } from '../types.js';
import type { Step } from './undo-plan.js';
import { hiddenOf } from '../hidden.js';

export type CapacityClient = Pick<Client, 'cluster' | 'maintenance'>;

/** The space that a put takes in the store beyond its key and value. A deletion takes less. */
export const WRITE_OVERHEAD_BYTES = 51;

export type Write = Pick<Step, 'action' | 'key' | 'value'>;

const SIZE_LIMITS = ['bytes', 'keys'] as const;

/** What the writes add below one prefix of a rule. */
interface Growth {
  readonly rule: LimitRule;
  readonly prefix: string;
  bytes: number;
  keys: number;
}

export const noSpaceError = (cause: string): QuorateError =>
  detailedError('NoSpace', `${cause}; raise that limit, and keep the history: the old values are read from it`);

const writeSize = (step: Write): number => WRITE_OVERHEAD_BYTES + pairBytes(step);
const prefixText = (prefix: Uint8Array): string => new TextDecoder().decode(prefix);

/**
 * Describes the first limit that the writes would exceed, as in "adds 9 bytes, …". Undefined if they fit, or if the
 * usage is unknown. The figures come from the leader, which enforces the limits. `writes` is called once per pass.
 */
export async function findShortage(
  client: CapacityClient,
  writes: () => Iterable<Write>,
  options: CallOptions,
): Promise<string | undefined> {
  let bytes = 0;
  let hasPuts = false;
  for (const write of writes()) {
    bytes += writeSize(write);
    hasPuts ||= write.action !== 'delete';
  }
  // Deletions are never rejected for their size.
  if (!hasPuts) return undefined;
  // A replica or a NATS permission may withhold the figures. The leader still checks each write.
  const leader = await leaderName(client, options).catch(() => undefined);
  if (leader === undefined) return undefined;
  const [status, usage] = await Promise.all([
    client.maintenance.status(leader, options).catch(() => undefined),
    client.maintenance.usage(leader, options).catch(() => undefined),
  ]);

  if (status !== undefined && status.dbSizeQuota > 0 && status.dbSizeInUse + bytes > status.dbSizeQuota) {
    return describeShortage(`${grouped(bytes)} bytes`, '--quota-backend-bytes', status.dbSizeQuota, status.dbSizeInUse);
  }
  const prefixUsages = usage?.rows.filter(({ kind }) => kind === 'prefix') ?? [];
  for (const growth of growthsOf(writes(), prefixUsages, hiddenOf(client).prefix)) {
    const exceeded = findExceededLimit(growth, prefixUsages);
    if (exceeded !== undefined) return exceeded;
  }
  return undefined;
}

/** Describes the limit of its rule that this growth would exceed, if any. */
function findExceededLimit(growth: Growth, usages: readonly RuleUsage[]): string | undefined {
  const { rule, prefix } = growth;
  const usage = usages.find((each) => each.rule === rule.pattern && prefixText(each.scope) === prefix);
  for (const name of SIZE_LIMITS) {
    const used = usage?.uses.find((use) => use.name === name)?.used ?? 0;
    const limit = rule.values[name] ?? Infinity;
    if (growth[name] <= 0 || used + growth[name] <= limit) continue;
    const needed = `${grouped(growth[name])} ${name} below ${JSON.stringify(prefix)}`;
    return describeShortage(needed, `the rule ${JSON.stringify(rule.pattern)} of --limits-file`, limit, used);
  }
  return undefined;
}

const describeShortage = (needed: string, setting: string, limit: number, used: number): string =>
  `adds ${needed}, ${grouped(used)} are in use, and ${setting} allows ${grouped(limit)}`;

async function leaderName({ cluster, maintenance }: CapacityClient, options: CallOptions): Promise<string | undefined> {
  const [{ leader }, { members }] = await Promise.all([
    maintenance.status(undefined, options),
    cluster.memberList(options),
  ]);
  return members.find(({ id }) => id === leader)?.name;
}

/** Sums up the writes for each rule and prefix. `namespace` is the prefix that the client adds to every key. */
function growthsOf(writes: Iterable<Write>, usages: readonly RuleUsage[], namespace: Uint8Array): Iterable<Growth> {
  // The leader lists a rule once for each prefix that it matches.
  const rulesByPattern = new Map(usages.map((usage) => [usage.rule, ruleOf(usage)]));
  const rules = new LimitRules([...rulesByPattern.values()]);
  const growths = new Map<string, Growth>();
  for (const step of writes) {
    const key = concatBytes([namespace, step.key]);
    for (const { rule, length } of rules.ofKey(key)) {
      const prefix = prefixText(key.subarray(0, length));
      const id = JSON.stringify([rule.pattern, prefix]);
      const growth = growths.getOrInsert(id, { rule, prefix, bytes: 0, keys: 0 });
      growth.bytes += writeSize(step);
      if (step.action === 'put_back') growth.keys += 1;
      if (step.action === 'delete') growth.keys -= 1;
    }
  }
  return growths.values();
}

/** Rebuilds a rule's size limits from the leader's report of its use. */
function ruleOf({ rule, uses }: RuleUsage): LimitRule {
  const limitOf = (name: string): number => uses.find((use) => use.name === name && use.limit >= 0)?.limit ?? Infinity;
  return { kind: 'prefix', pattern: rule, values: { bytes: limitOf('bytes'), keys: limitOf('keys') } };
}
