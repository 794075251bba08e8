/** Checks with a linearizable read whether the cluster serves, and logs in for the requests that need a token. */
import { isAboutRights, isError, isOverRate } from '../common/api/errors.js';
import type { Clock } from '../common/base/clock.js';
import { rangeRequest } from '../common/fields/kv-request-codec.js';
import type { AddressOf, Questions } from './questions.js';

export interface Credentials {
  readonly token?: string | undefined;
  /** In place of a token. A login needs a quorum; without one, the members are asked anonymously. */
  readonly login?: { readonly name: string; readonly password: string } | undefined;
}

/** A read that is made only for its header, and needs no permission. */
const HEADER_READ = rangeRequest.readRequest({ key: new Uint8Array(1), keys_only: true, limit: 1 });

interface ReadResult {
  readonly hasRead: boolean;
  readonly took_ms: number;
  /** The error of the last read that failed. */
  readonly lastError?: Error;
}

export class ReadCheck {
  #result: ReadResult = { hasRead: false, took_ms: 0 };
  #loginFailure = '';
  readonly #succeeded = Promise.withResolvers<void>();
  readonly #decided = Promise.withResolvers<void>();
  readonly #token = Promise.withResolvers<string>();

  /** Resolves when a read has succeeded. */
  readonly succeeded = this.#succeeded.promise;
  /** Resolves when the first read has failed, or when a read has succeeded and its login is done. */
  readonly decided = this.#decided.promise;
  /** The token for doctor's other requests. It is empty if there is none. */
  readonly token = this.#token.promise;

  constructor(
    private readonly questions: Questions,
    private readonly credentials: Credentials,
    private readonly clock: Clock,
  ) {
    if (credentials.login === undefined) this.#token.resolve(credentials.token ?? '');
  }

  get result(): ReadResult {
    return this.#result;
  }

  /** Why the password or the given token was rejected. Empty if it was not. */
  get loginFailure(): string {
    return this.#loginFailure;
  }

  /** Makes the first read. If that fails, the other requests no longer wait for a token. */
  async start(addressOf: AddressOf): Promise<void> {
    await this.read(addressOf);
    this.#decided.resolve();
    if (!this.#result.hasRead) this.stopWaitingForToken();
  }

  /** Sends the login together with the read, because each request waits long at a busy leader. */
  async read(addressOf: AddressOf): Promise<void> {
    const sent_ms = this.clock.now_ms();
    const reading = this.questions.request('kv.range', HEADER_READ, addressOf('kv.range'));
    const loggingIn = this.logIn(addressOf);
    const { error } = await reading;
    if (this.#result.hasRead) return;
    // Only a working leader rejects a read for lack of permission or for a rate limit, so both count as success.
    if (error !== undefined && !isAboutRights(error) && !isOverRate(error)) {
      this.#result = { ...this.#result, lastError: error };
      return;
    }
    this.#result = { ...this.#result, hasRead: true, took_ms: this.clock.now_ms() - sent_ms };
    this.#succeeded.resolve();
    this.#token.resolve(await loggingIn);
    this.#decided.resolve();
  }

  stopWaitingForToken(): void {
    this.#token.resolve('');
  }

  /** Takes the error of another request, which may show that the given token is invalid. */
  noteError(error: Error | undefined): void {
    if (this.credentials.token && isError(error, 'InvalidAuthToken')) this.#loginFailure = error?.message ?? '';
  }

  /** NATS has denied the read both on the cluster's subject and at the leader, so waiting does not help. */
  get isDenied(): boolean {
    return [...this.questions.denied].filter((subject) => subject.endsWith('.kv.range')).length > 1;
  }

  private async logIn(addressOf: AddressOf): Promise<string> {
    const { login } = this.credentials;
    if (login === undefined) return '';
    const { body, error } = await this.questions.request('auth.authenticate', login, addressOf('auth.authenticate'));
    if (error !== undefined && isError(error, 'AuthFailed')) this.#loginFailure = error.message;
    return body?.token ?? '';
  }
}
