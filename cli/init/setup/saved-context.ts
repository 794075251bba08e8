/** The copy of the folder's context that `quoratectl --context` reads. */
import { ROOT } from '../../../common/auth/accounts.js';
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
  ) {
    this.#contexts = savedContexts(environment);
  }

  /** Throws if a context of this name leads to another cluster. */
  async saveIfNew(): Promise<void> {
    const { name, flags } = this;
    if (!this.#contexts.names().includes(name)) return this.#contexts.save(name, new Map(Object.entries(flags)));
    const saved = this.#contexts.readAsItIs(name);
    const hasServer = namesIn(saved.get('servers') ?? '').some((url) => namesIn(flags['servers'] ?? '').includes(url));
    const hasDirectory = saved.has('data-dir') && saved.get('data-dir') === flags['data-dir'];
    if ((hasServer || hasDirectory) && saved.get('cluster-name') === flags['cluster-name']) return;
    throw new ConfigError(
      `another context named ${name} already exists. Rename or delete ${this.#contexts.fileOf(name)}`,
    );
  }

  /** Call it once the folder's login is known to work. The operator's other settings, or own user, stay. */
  async updateLogin(): Promise<void> {
    const saved = this.#contexts.readAsItIs(this.name);
    const isRoot = ownerOf(saved.get('user') ?? ROOT) === ROOT;
    const flags = isRoot ? [...NATS_FLAGS, 'user', 'password'] : NATS_FLAGS;
    const changed = Object.entries(this.flags).filter(
      ([flag, text]) => flags.includes(flag) && saved.get(flag) !== text,
    );
    if (changed.length > 0) await this.#contexts.save(this.name, new Map([...saved, ...changed]));
  }
}
