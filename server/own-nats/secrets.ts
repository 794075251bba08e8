/** The peer key of a node with its own NATS server, and the secrets that are derived from it. */
import { hkdfSync, randomBytes } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { replaceFileAt } from '../../store/engine/file-disk.js';
import { peerKeyIn } from '../options/peer-key.js';

export class Secrets {
  #key: Uint8Array | null;
  #drawn: string | null = null;
  #isSaving = false;
  /** Used in place of the key until there is a key, so that the passwords cannot be guessed meanwhile. */
  readonly #placeholder = randomBytes(32);

  /** `given` is the operator's key. Without it the members generate a key, which is kept in `file`. */
  constructor(
    private readonly given: Uint8Array | null,
    private readonly file: string,
    private readonly cluster: string,
  ) {
    this.#key = given;
    if (given === null && statSync(file, { throwIfNoEntry: false })) this.#read();
  }

  /** The peer key. Null if none was given and the members have not generated one yet. */
  get key(): Uint8Array | null {
    return this.#key;
  }

  /** [safety] False as soon as a key is being saved, so that no second key replaces it. */
  get takesKey(): boolean {
    return this.#key === null && !this.#isSaving;
  }

  /** The generated key as text, to hand to a new member. [safety] Null with the operator's key, which is never sent. */
  get drawn(): string | null {
    return this.#drawn;
  }

  /** Identifies a generated key without revealing it. */
  get drawnId(): string | null {
    return this.#drawn === null ? null : this.#derive(this.#key, 'key id').toString('hex', 0, 8);
  }

  get appPassword(): string {
    return this.#derive(this.#key ?? this.#placeholder, 'app').toString('hex');
  }

  get replicaPassword(): string {
    return this.#derive(this.#key ?? this.#placeholder, 'replica').toString('hex');
  }

  /** Null while there is no key. */
  get routePassword(): string | null {
    return this.#key && this.#derive(this.#key, 'route password').toString('hex');
  }

  /**
   * The seed of the authority that signs the routes' certificates. A generated key cannot be used for it, because that
   * key travels over the routes. Without a given key anybody can derive the authority, and TLS only encrypts.
   */
  get authoritySeed(): Uint8Array {
    return this.#derive(this.given, 'routes');
  }

  /** The seed of the authority that signs the certificates of a pod's port for clients. */
  get portAuthoritySeed(): Uint8Array {
    return this.#derive(this.#key ?? this.#placeholder, 'client port');
  }

  /** [safety] The key signs users' tokens, so it is random and derived from nothing. */
  draw(): Promise<void> {
    return this.keep(randomBytes(32).toString('hex'));
  }

  /** [safety] The key is used only once it is durable. */
  async keep(drawn: string): Promise<void> {
    this.#isSaving = true;
    await replaceFileAt(this.file, `${drawn}\n`);
    this.#read();
  }

  #read(): void {
    this.#key = peerKeyIn(this.file, this.cluster);
    this.#drawn = readFileSync(this.file, 'utf8').trim();
  }

  #derive(key: Uint8Array | null, purpose: string): Buffer {
    return Buffer.from(hkdfSync('sha256', key ?? new Uint8Array(32), this.cluster, `quorate ${purpose}`, 32));
  }
}
