/** The copy of the folder's context that `quoratectl --context` reads. */
import { ROOT } from '../../../common/auth/accounts.js';
import { listed } from '../../../common/text/amounts.js';
import { type Environment, namesIn } from '../../../server/config/client-settings.js';
import { ConfigError } from '../../../server/config/config.js';
import { type Contexts, savedContexts } from '../../quoratectl/settings/context-files.js';
import { ownerOf } from '../logins.js';
import type { Flags } from '../plan.js';

const NATS_FLAGS = ['nats-user', 'nats-password', 'nats-creds', 'cacert', 'cert', 'key'];

export class SavedContext {
  readonly #contexts: Contexts;

  constructor(
    environment: Environment,
    private readonly name: string,
    private readonly flags: Flags,
    private readonly earlierServers: readonly string[],
  ) {
    this.#contexts = savedContexts(environment);
  }

  /** Throws if a context of this name leads to another cluster. */
  async saveIfNew(): Promise<void> {
    const { name, flags } = this;
    if (!this.#contexts.names().includes(name)) return this.#contexts.save(name, new Map(Object.entries(flags)));
    const saved = this.#contexts.readAsItIs(name);
    const known = [flags['servers'] ?? '', ...this.earlierServers].flatMap(namesIn);
    const hasServer = namesIn(saved.get('servers') ?? '').some((url) => known.includes(url));
    const hasDirectory = saved.has('data-dir') && saved.get('data-dir') === flags['data-dir'];
    if ((hasServer || hasDirectory) && saved.get('cluster-name') === flags['cluster-name']) return;
    throw new ConfigError(
      `another context named ${name} already exists. Rename or delete ${this.#contexts.fileOf(name)}`,
    );
  }

  /** Call it once the folder's login is known to work. The operator's other settings, or own user, stay. */
  async update(say: (line: string) => void): Promise<void> {
    const saved = this.#contexts.readAsItIs(this.name);
    const isRoot = ownerOf(saved.get('user') ?? ROOT) === ROOT;
    const flags = isRoot ? [...NATS_FLAGS, 'user', 'password'] : [...NATS_FLAGS];
    if (this.earlierServers.includes(namesIn(saved.get('servers') ?? '').join())) flags.push('servers');
    const kept = Object.keys(this.flags).filter(
      (flag) => !flags.includes(flag) && saved.get(flag) !== this.flags[flag],
    );
    if (kept.length > 0) say(`Keeping ${listed(kept)} of your context ${this.name}, although the folder's differs.`);
    const changed = Object.entries(this.flags).filter(
      ([flag, text]) => flags.includes(flag) && saved.get(flag) !== text,
    );
    if (changed.length > 0) await this.#contexts.save(this.name, new Map([...saved, ...changed]));
  }
}
