/** The rules of `--limits-file`, and how the rules of a key or a user are found. */
import { fromText } from '../base/bytes.js';

export const LIMIT_NAMES = [
  'bytes',
  'keys',
  'writes-per-second',
  'reads-per-second',
  'read-bytes-per-second',
  'write-bytes-per-second',
  'watchers',
] as const;

export type LimitName = (typeof LIMIT_NAMES)[number];

/** An absent value means no limit. 0 allows nothing. */
export type LimitValues = { readonly [Name in LimitName]?: number };

export interface LimitRule {
  readonly kind: 'prefix' | 'user';
  /** As in the file, such as `/app/`, `alice` or `*`. In a prefix, `*` matches the name between two slashes. */
  readonly pattern: string;
  readonly values: LimitValues;
}

export interface PrefixMatch {
  readonly rule: LimitRule;
  /** The length of the matched prefix of the key, in bytes. A rule with `*` limits each such prefix on its own. */
  readonly length: number;
}

/** What is stored below a prefix. The bytes include old revisions. */
export interface PrefixSize {
  readonly rule: LimitRule;
  /** A character for each byte. Empty for the prefixes beyond `SCOPES_PER_RULE_MAX`, which share one count. */
  readonly prefix: string;
  readonly bytes: number;
  readonly keys: number;
}

/** The sizes of a store's applied state, flushed or not. */
export interface PrefixSizeView {
  /** Whether the store is counting its keys. Until then, the sizes are for earlier rules, or are missing. */
  readonly counting: boolean;
  /** What a put takes beyond its key and value. */
  readonly put_overhead_bytes: number;
  /** The bytes of all puts that are not compacted, below any prefix or none. Null before the first count has ended. */
  readonly put_bytes: number | null;
  /** The sizes of the limited prefixes that the key is below. */
  of(key: Uint8Array): readonly PrefixSize[];
  all(): readonly PrefixSize[];
  /** A `name` is a key as a text, with a character for each byte. */
  exists(name: string): boolean;
  /** The size of the key's value if memory has it, and otherwise 0. */
  valueBytes(name: string): number;
  /** Whether a flushed key begins with this name. */
  hasKeysBelow(name: string): boolean;
}

/** The rules that are in force. A changed file makes `rules` another object. */
export interface LimitsSource {
  readonly rules: LimitRules;
  /** Why the file, as it is now, is not in force. Empty if it is. */
  readonly error: string;
}

/** A rule with `*` counts this many prefixes or users one by one. All others share one count. */
export const SCOPES_PER_RULE_MAX = 10_000;

/** The patterns of the prefix rules form a tree, with an edge for each byte. */
interface TrieNode {
  readonly next: Map<number, TrieNode>;
  star: TrieNode | null;
  rule: LimitRule | null;
}

const STAR = 0x2a;
const SLASH = 0x2f;
const newNode = (): TrieNode => ({ next: new Map(), star: null, rule: null });

export const hasStar = ({ kind, pattern }: LimitRule): boolean =>
  kind === 'user' ? pattern === '*' : pattern.includes('*');

/** A rule that names a prefix or a user replaces the rule with `*` for it, and inherits the values that it lacks. */
export class LimitRules {
  readonly prefixes: readonly LimitRule[];
  readonly users: ReadonlyMap<string, LimitRule>;
  /** Some prefix has a limit of `bytes`. */
  readonly limitsBytes: boolean;
  readonly #root = newNode();

  /** In `given`, Infinity lifts an inherited limit. `digest` identifies the file, and is empty without one. */
  constructor(
    given: readonly LimitRule[],
    readonly digest = '',
  ) {
    const users = given.filter(({ kind }) => kind === 'user');
    const everyUser = users.filter(hasStar);
    this.users = new Map(users.map((rule) => [rule.pattern, inherit(rule, everyUser)]));
    const prefixes = given.filter(({ kind }) => kind === 'prefix');
    const general = prefixes.filter(hasStar).map((rule) => inherit(rule, []));
    for (const rule of general) this.#add(rule);
    // The rules with `*` must be in the tree by now, because `#replacedBy` looks them up there.
    const named: LimitRule[] = [];
    for (const own of prefixes.filter((rule) => !hasStar(rule))) {
      const rule = inherit(own, this.#replacedBy(own));
      this.#add(rule);
      named.push(rule);
    }
    this.prefixes = [...general, ...named];
    this.limitsBytes = this.prefixes.some(({ values }) => values.bytes !== undefined);
  }

  /** Every rule that limits the key. The cost depends on the key's length, not on the number of rules. */
  ofKey(key: Uint8Array): readonly PrefixMatch[] {
    const found: PrefixMatch[] = [];
    collect(this.#root, key, 0, found);
    if (found.length < 2) return found;
    const isNamed = (length: number): boolean => found.some((each) => each.length === length && !hasStar(each.rule));
    return found.filter(({ rule, length }) => !hasStar(rule) || !isNamed(length));
  }

  /** The user's own rule, or else the rule for `*`. Root gets a rule too: the caller must exempt root. */
  ofUser(name: string): LimitRule | undefined {
    return this.users.get(name) ?? this.users.get('*');
  }

  /** The rules with `*` that match exactly this rule's prefix. */
  #replacedBy({ pattern }: LimitRule): LimitRule[] {
    const prefix = fromText(pattern);
    return this.ofKey(prefix).flatMap(({ rule, length }) => (length === prefix.length ? [rule] : []));
  }

  #add(rule: LimitRule): void {
    let node = this.#root;
    for (const byte of fromText(rule.pattern)) {
      const child: TrieNode = (byte === STAR ? node.star : node.next.get(byte)) ?? newNode();
      if (byte === STAR) node.star = child;
      else node.next.set(byte, child);
      node = child;
    }
    node.rule = rule;
  }
}

/** Adds the rules that match the key from `start` on. A `*` takes all up to the next slash. */
function collect(from: TrieNode, key: Uint8Array, start: number, found: PrefixMatch[]): void {
  let node: TrieNode | undefined = from;
  for (let at = start; node !== undefined; at++) {
    if (node.rule !== null) found.push({ rule: node.rule, length: at });
    if (at === key.length) return;
    if (node.star !== null) {
      const slash = key.indexOf(SLASH, at);
      if (slash >= 0) collect(node.star, key, slash, found);
    }
    node = node.next.get(key[at] as number);
  }
}

/** Fills in each value that the rule lacks with the lowest of the `general` rules. */
function inherit(rule: LimitRule, general: readonly LimitRule[]): LimitRule {
  const values: { [Name in LimitName]?: number } = {};
  for (const name of LIMIT_NAMES) {
    const value = rule.values[name] ?? Math.min(...general.map((each) => each.values[name] ?? Infinity));
    if (value !== Infinity) values[name] = value;
  }
  return { ...rule, values };
}

const NO_RULES = new LimitRules([]);

export const rulesOf = (ports: { readonly limits?: LimitsSource | undefined }): LimitRules =>
  ports.limits?.rules ?? NO_RULES;
