/** A replica's side of one attachment, for watchers of one key. It does one thing at a time, when the test says so. */
import assert from 'node:assert/strict';
import { NO_WATCH_ID, type WatchRequest, type WatchResponse, watchResponse } from '../../../common/api/watch-types.js';
import { fromText } from '../../../common/base/bytes.js';
import { revision } from '../../../common/raft-types.js';
import type { Opened } from '../scripted-link.js';

export function putAt(at: number) {
  const revisions = { create_revision: revision(at), mod_revision: revision(at), version: 1 };
  const kv = { key: fromText('k'), value: fromText('v'), ...revisions, lease: 0n };
  return { event: { type: 'put', kv, cause: 'user' }, prev_kv: null } as const;
}

export class ModelMember {
  /** For each watcher's id, the revision from which events are due. */
  readonly served = new Map<number, number>();
  readonly paused = new Set<number>();
  readonly #requests: WatchRequest[];
  #number = 0;

  /** `changes` has the revisions at which the key was put. The member knows those up to its `revision`. */
  constructor(
    readonly stream: Opened,
    private readonly changes: readonly number[],
    readonly timeline: number,
    public revision: number,
  ) {
    // What the client has asked so far went to an earlier member.
    stream.asked();
    this.#requests = [{ type: 'create', create: stream.create }];
  }

  /** Handles the oldest request. A new watcher is rejected if there is a `cancel_reason`. False without a request. */
  handle(cancel_reason?: string): boolean {
    this.#requests.push(...this.stream.asked());
    const request = this.#requests.shift();
    if (request?.type === 'create') this.#create(request.create.watch_id, request.create.start_revision, cancel_reason);
    if (request?.type === 'progress' && this.#behind().length === 0) this.#respond(NO_WATCH_ID, {});
    if (request?.type === 'cancel') {
      this.served.delete(request.watch_id);
      if (request.paused === true) this.paused.add(request.watch_id);
      else this.paused.delete(request.watch_id);
    }
    if (this.stream.isClosed()) {
      this.served.clear();
      this.paused.clear();
    }
    return request !== undefined;
  }

  /** Sends the watcher its next event, if one is due. */
  serve(id: number): void {
    const at = this.#nextOf(id);
    if (at === undefined) return;
    this.served.set(id, at + 1);
    this.#respond(id, { events: [putAt(at)] }, at);
  }

  cancel(id: number, cancel_reason: string): void {
    if (this.served.delete(id)) this.#respond(id, { canceled: true, cancel_reason });
  }

  heartbeat(): void {
    if (this.#number > 0) this.#send({ leader: true, behind: this.#behind() }, []);
  }

  loseMessage(): void {
    this.#number++;
  }

  #create(id: number, from: number, cancel_reason: string | undefined): void {
    assert.ok(!this.served.has(id), 'a watcher is created once at a member');
    if (cancel_reason !== undefined)
      return this.#respond(NO_WATCH_ID, { created: true, canceled: true, cancel_reason, asked_id: id });
    this.served.set(id, from);
    this.#respond(id, { created: true });
  }

  #nextOf(id: number): number | undefined {
    const from = this.served.get(id) ?? Infinity;
    return this.changes.find((at) => at >= from && at <= this.revision);
  }

  #behind(): number[] {
    return [...this.served.keys()].filter((id) => this.#nextOf(id) !== undefined);
  }

  #respond(id: number, fields: Partial<WatchResponse>, at = this.revision): void {
    this.#number++;
    this.#send(null, [watchResponse([id], at, fields)]);
  }

  #send(heartbeat: { leader: boolean; behind: number[] } | null, responses: WatchResponse[]): void {
    this.stream.send({ number: this.#number, heartbeat, responses }, this.revision, 1, this.timeline);
  }
}
