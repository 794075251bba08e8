/** Reads `--limits-file`, and reads it again when it changes. */
import { createHash } from 'node:crypto';
import { stat } from 'node:fs/promises';
import type { Logger } from '../../actors/shared/ports.js';
import {
  LIMIT_NAMES,
  type LimitName,
  type LimitRule,
  LimitRules,
  type LimitsSource,
} from '../../common/api/limit-rules.js';
import { takes } from '../../common/base/suggestions.js';
import { flagOf, parseConfigFile } from '../config/config-file.js';
import { ConfigError, invalidValue } from '../config/config.js';
import { readSizeBytes, readWhole } from '../config/spellings.js';
import { every } from '../system/clock.js';

const CHECK_INTERVAL_MS = 1_000;

const SECTIONS = ['prefixes', 'users'] as const;

const quoted = (value: unknown): string => JSON.stringify(value);

/** Throws ConfigError. */
export function readLimitsFile(file: string): LimitRules {
  const { content } = parseConfigFile('--limits-file', file, syntaxError);
  const where = `--limits-file: ${file}`;
  const rules: LimitRule[] = [];
  for (const [section, given] of settingsIn(where, content, SECTIONS)) {
    const kind = section === 'prefixes' ? 'prefix' : 'user';
    for (const [pattern, values] of entriesOf(`${where}: ${section}`, given)) {
      rules.push(readRule(`${where}: ${section}: ${quoted(pattern)}`, kind, pattern, values));
    }
  }
  // [safety] A file that is being written, or whose disk is full, must not lift all limits.
  if (Object.values(content).every((section) => section === null)) {
    throw new ConfigError(`${where}: the file is empty; to set no limits, write "prefixes: {}"`);
  }
  return new LimitRules(rules, digestOf(rules));
}

/** YAML takes a name that begins with `*` for an alias, and its own error does not help with that. */
function syntaxError(text: string): ConfigError {
  const mayBeAlias = /alias|UNEXPECTED_TOKEN/i.test(text);
  return new ConfigError(mayBeAlias ? `${text}; if a name begins with *, put it in quotes` : text);
}

/** Members compare their rules by this digest, so it is the same in every version, and for any order of the rules. */
function digestOf(rules: readonly LimitRule[]): string {
  const lines = rules.map(({ kind, pattern, values }) =>
    quoted([kind, pattern, LIMIT_NAMES.map((name) => String(values[name]))]),
  );
  return createHash('sha256').update(lines.sort().join()).digest('hex').slice(0, 12);
}

function entriesOf(where: string, value: unknown): [string, unknown][] {
  if (typeof value === 'object' && !Array.isArray(value)) return Object.entries(value ?? {});
  throw new ConfigError(invalidValue(where, quoted(value), 'entries of the form "name: value"'));
}

/** The entries of a mapping whose keys must be among `names`, each at most once. */
function settingsIn<Name extends string>(where: string, value: unknown, names: readonly Name[]): [Name, unknown][] {
  const found = new Map<Name, unknown>();
  for (const [key, given] of entriesOf(where, value)) {
    const name = names.find((each) => each === flagOf(key));
    if (name === undefined) throw new ConfigError(`${where}: unknown key ${quoted(key)}${takes(key, names)}`);
    if (found.has(name)) throw new ConfigError(`${where}: ${name} is set twice: remove one`);
    found.set(name, given);
  }
  return [...found];
}

function readRule(where: string, kind: LimitRule['kind'], pattern: string, given: unknown): LimitRule {
  const fault = faultInPattern(kind, pattern);
  if (fault !== null) throw new ConfigError(`${where}: ${fault}`);
  const values: { [Name in LimitName]?: number } = {};
  for (const [name, value] of settingsIn(where, given, LIMIT_NAMES)) {
    if (kind === 'user' && (name === 'bytes' || name === 'keys')) {
      throw new ConfigError(`${where}: ${name} cannot limit a user, because keys have no owner; set it for a prefix`);
    }
    values[name] = readValue(`${where}: ${name}`, name.includes('bytes'), value);
  }
  return { kind, pattern, values };
}

/** Why a rule with this name would match nothing, or not what was meant. Null if the name is sound. */
function faultInPattern(kind: LimitRule['kind'], pattern: string): string | null {
  if (pattern.includes('\uFFFD')) return 'it is not valid UTF-8; save the file as UTF-8';
  if (/^[\s‘’“”„]|\s$|[\u200B\uFEFF]/.test(pattern)) {
    return 'it contains a curly quote or an invisible character; remove it';
  }
  if (kind === 'prefix') {
    return /\*(?!\/)/.test(pattern) ? 'a slash must follow *, as in /tenants/*/; a prefix needs no * at its end' : null;
  }
  if (pattern === 'root') return 'user limits do not apply to root; limit a prefix instead';
  const isName = pattern !== '' && !pattern.includes('*');
  return isName || pattern === '*' ? null : "expected a full user name, or '*' for every user";
}

function readValue(where: string, isSize: boolean, value: unknown): number {
  const text = typeof value === 'string' ? value : '';
  if (text.toLowerCase() === 'unlimited') return Infinity;
  const number = isSize ? readSizeBytes(text) : readWhole(text);
  if (number !== undefined && number >= 0) return number;
  const amount = isSize ? 'a size such as 100MiB' : 'a whole number such as 500';
  throw new ConfigError(invalidValue(where, quoted(value ?? ''), `${amount}, or unlimited`));
}

/** The rules in force. The file is polled: file events miss a replaced link, which is how Kubernetes updates it. */
export class LimitsFile implements LimitsSource {
  rules: LimitRules;
  /** Why the file was refused when it was last read. Empty if it was valid. */
  error = '';
  /** The file's inode, size and time of change at the last check. */
  #seen = '';
  /** What `#seen` was when the file was last read. */
  #read = '';

  constructor(
    private readonly file: string,
    private readonly logger: Logger,
  ) {
    this.rules = readLimitsFile(file);
    this.#logRules();
  }

  /** Checks the file every second, for as long as the process runs. */
  follow(): this {
    every(CHECK_INTERVAL_MS, () => this.check());
    return this;
  }

  /** Reads a changed file once it has stayed the same between two checks: half a file may be valid too. */
  async check(): Promise<void> {
    const before = this.#seen;
    this.#seen = await stat(this.file).then(({ ino, size, ctimeMs }) => `${ino} ${size} ${ctimeMs}`, String);
    const isChanging = this.#seen !== before;
    const isInForce = this.#seen === this.#read && this.error === '';
    if (isChanging || isInForce) return;
    this.#read = this.#seen;
    try {
      const rules = readLimitsFile(this.file);
      const isNew = rules.digest !== this.rules.digest;
      if (isNew) this.rules = rules;
      if (isNew || this.error !== '') this.#logRules();
      this.error = '';
    } catch (thrown) {
      const error = (thrown as Error).message;
      if (error !== this.error) this.logger.warn('invalid limits file; keeping the previous rules', { error });
      this.error = error;
    }
  }

  #logRules(): void {
    const { prefixes, users, digest } = this.rules;
    this.logger.info('limits file loaded', { file: this.file, rules: prefixes.length + users.size, digest });
  }
}
