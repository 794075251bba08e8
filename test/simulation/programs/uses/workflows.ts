/**
 * Programs start instances under few ids, send them events, work on them and retry those that are set aside. Each
 * instance ends and is removed, so its id is used again. Every commit is held against a model (flow-model.ts).
 */
import type { Workflow } from '../../../../client/index.js';
import { type Instance, keysOf } from '../../../../client/recipes/workflows/records.js';
import { QuorateError } from '../../../../common/api/errors.js';
import { must } from '../../checks/failure.js';
import type { Change, Stored } from '../key-history.js';
import { allOf, isInDoubt, Mistake, type Program } from '../program.js';
import { type Scene, trueTime, type Use } from '../scene.js';
import {
  type Context,
  type Entry,
  flowMachine,
  isDormant,
  type Result,
  type Sent,
  type Visit,
} from './flow-machine.js';
import { apply, isAtRest, isStale, letterOf, type Model, modelOf, nextLetter } from './flow-model.js';

type Flow = Workflow<ReturnType<typeof flowMachine>>;

/** `a` and `q` share a partition. */
const IDS = ['a', 'q', 'b/%', 'c'];
const TYPES = ['note', 'work', 'work', 'back', 'remind'] as const;
/** More events than one turn takes. */
const FLOOD = 55;

const isSetAside = (record: Stored | undefined): boolean => record?.value.includes('setAside') === true;

export class Workflows implements Use {
  readonly #scene: Scene;
  /** Of the instances that run, by id. A restore takes them back, and none of the other fields. */
  #models = new Map<string, Model>();
  /** Also those that are gone, by name. */
  readonly #programs = new Map<string, Program>();
  readonly #sent: { readonly id: string; readonly event: Sent }[] = [];
  /** The revisions at which each event was accepted, by its number. */
  readonly #accepted = new Map<number, number[]>();
  readonly #refused = new Set<number>();
  /** The poisons that the machine has learned to take. */
  readonly #cured = new Set<number>();
  /** The invocations that are committed, each with its key once it has run. */
  readonly #keys = new Map<string, string | undefined>();
  /** How often each entry of a log was committed, less how often its plain action has run. */
  readonly #actions = new Map<string, number>();

  constructor(scene: Scene) {
    this.#scene = scene;
    for (const id of IDS) {
      const { instance, finished, inbox } = keysOf('flow', id);
      for (const key of [instance, finished]) scene.keys.onChange(key, (change) => this.#judgeRecord(id, change));
      scene.keys.onChange(inbox, (change) => this.#noteLetter(id, change));
    }
  }

  start(program: Program): void {
    const { quorate } = this.#scene;
    const machine = flowMachine({
      name: program.name,
      invoke: program.judging((visit: Visit, key: string) => this.#invoke(program, visit, key)),
      act: program.judging((...entry: [number, number, Entry]) => this.#act(entry.join())),
      taste: (poison) => {
        if (!this.#cured.has(poison)) throw new Mistake('it is poison');
      },
    });
    const flow = quorate.createWorkflow(program.client, 'flow', machine, { removeAfterMs: 300 });
    const onError = program.judging((error: unknown) =>
      must(error instanceof QuorateError, 'a worker reports only errors of the client', { error: String(error) }),
    );
    this.#programs.set(program.name, program);
    program.serve('flow', (signal) => program.lasting(signal, flow.work({ signal, ttlMs: program.ttlMs, onError })));
    program.serve('look after', (signal) => this.#lookAfter(program, flow, signal));
    program.loop('workflows', 500, () => this.#tend(program, flow, program.chance.pick(IDS)));
  }

  backUp(): () => void {
    const models = structuredClone(this.#models);
    return () => {
      this.#models = models;
    };
  }

  /** Every instance ends, and its removal leaves only the keys of the workers. */
  owed(): object | undefined {
    const left = this.#scene.keys.below('flow/').filter(({ key }) => !key.startsWith('flow/partition'));
    return left.length === 0 ? undefined : { left };
  }

  async #tend(program: Program, flow: Flow, id: string): Promise<void> {
    const scene = this.#scene;
    const call = this.#models.has(id)
      ? this.#sendSome(program, flow, id)
      : flow.start(id, { life: scene.count('lives'), sent_ms: trueTime(scene) }, program.patience());
    await call.catch((error: unknown) => {
      if (!(error instanceof QuorateError && ['NotFound', 'FailedPrecondition'].includes(error.code))) throw error;
    });
  }

  /** Does not wait for the responses in between. */
  async #sendSome(program: Program, flow: Flow, id: string): Promise<void> {
    const { cluster } = this.#scene;
    const { chance, link } = program;
    const repeated = this.#sent.findLast((each) => each.id === id && each.event.hasId);
    if (repeated !== undefined && program.misbehaves(0.2)) return this.#send(program, flow, id, repeated.event);
    const { mishaps } = link.lanes.requests;
    const events = Array.from({ length: program.misbehaves(0.01) ? FLOOD : chance.pick([1, 1, 3]) }, () =>
      this.#newEvent(program.misbehaves(0.04) ? 'poison' : chance.pick(TYPES), chance.happens(0.5)),
    );
    await allOf(events.map((event) => this.#send(program, flow, id, event)));
    // Only now may others repeat them, which would change their order.
    this.#sent.push(...events.map((event) => ({ id, event })));
    // NATS itself keeps the order of a connection, and loses only what is on its way when that breaks.
    if (cluster.members.filter(({ lost }) => !lost).length > 1 || link.lanes.requests.mishaps > mishaps) return;
    const revisions = events.map(({ number }) => this.#accepted.get(number)?.[0] ?? 0);
    const isInOrder = revisions.every((revision, at) => revision > (revisions[at - 1] ?? 0));
    must(isInOrder, "one sender's events keep their order", { program: program.name, revisions });
  }

  async #send(program: Program, flow: Flow, id: string, event: Sent): Promise<void> {
    const { number, hasId } = event;
    const began = this.#scene.keys.revision;
    const options = { ...program.patience(), ...(hasId && { eventId: String(number) }) };
    const isNew = await flow.send(id, event, options).catch((error: unknown) => {
      if (hasId && isInDoubt(error)) this.#sent.push({ id, event });
      if (hasId || isInDoubt(error)) throw error;
      must(!this.#accepted.has(number), 'a write that was refused is not applied', { event });
      this.#refused.add(number);
      throw error;
    });
    const last = this.#accepted.get(number)?.at(-1) ?? 0;
    must(isNew ? last > began : hasId && last > 0, '`send` says what it has done', { event, isNew });
    if (!isNew) this.#scene.count('repeated event');
  }

  /** Retries the instances that are set aside, and finishes the dormant ones when they have done all their work. */
  async #lookAfter(program: Program, flow: Flow, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await program.sleep(1_500, signal);
      for (const [id, model] of this.#models) {
        const record = this.#scene.keys.get(keysOf('flow', id).instance);
        if (isSetAside(record)) await this.#retry(program, flow, id, model);
        else if (isDormant(model.life) && isAtRest(model))
          await this.#send(program, flow, id, this.#newEvent('finish', false));
      }
    }
  }

  async #retry(program: Program, flow: Flow, id: string, model: Model): Promise<void> {
    const skipEvent = program.misbehaves(0.4);
    const failed = nextLetter(model);
    if (failed?.kind === 'poison' && !skipEvent) this.#cured.add(failed.number);
    await flow.retry(id, { skipEvent });
  }

  #newEvent(type: Sent['type'], hasId: boolean): Sent {
    return { type, number: this.#scene.count('events'), sent_ms: trueTime(this.#scene), hasId };
  }

  async #invoke(program: Program, { life, visit }: Visit, key: string): Promise<Result> {
    const name = `${life} ${visit}`;
    must(this.#keys.has(name), 'an invocation runs only when it is committed', { name });
    const known = this.#keys.get(name);
    const isOwn = known === undefined ? !this.#keys.values().some((other) => other === key) : known === key;
    must(isOwn, 'an invocation has a stable key of its own', { name, key, known });
    this.#keys.set(name, key);
    this.#scene.count(known === undefined ? 'invoked' : 'invoked again');
    await program.sleep(program.misbehaves(0.3) ? 1_200 : 100);
    const result = { life, visit, sent_ms: trueTime(this.#scene), isFatal: program.misbehaves(0.1) };
    if (result.isFatal || program.misbehaves(0.2)) throw Object.assign(new Mistake('the promise rejects'), result);
    return result;
  }

  #act(entry: string): void {
    const left = this.#actions.get(entry) ?? 0;
    must(left > 0, 'a plain action runs at most once, after its commit', { entry });
    this.#actions.set(entry, left - 1);
  }

  #noteLetter(id: string, { after, revision }: Change): void {
    if (after === undefined) return;
    const model = this.#models.get(id);
    const letter = letterOf(after.value, trueTime(this.#scene));
    const { kind, number, hasId } = letter;
    model?.letters.push(letter);
    if (kind === 'result') return;
    const facts = { id, letter, revision };
    const revisions = this.#accepted.get(number) ?? [];
    must(model !== undefined, 'only an instance that runs accepts an event', facts);
    must(!this.#refused.has(number), 'a write that was refused is not applied', facts);
    must(hasId ? !model.accepted.includes(number) : revisions.length === 0, 'an event is accepted once', facts);
    model.accepted.push(number);
    this.#accepted.set(number, [...revisions, revision]);
  }

  #judgeRecord(id: string, { before, after, revision }: Change): void {
    const scene = this.#scene;
    if (after === undefined) return;
    const instance = JSON.parse(after.value) as Instance;
    const context = instance.context as unknown as Context;
    if (!this.#models.has(id)) this.#models.set(id, modelOf(context, instance.startedAtMs));
    const model = this.#models.get(id) as Model;
    const facts = { id, revision, instance };
    must(context.life === model.life && context.log.length >= model.applied, 'an instance only moves on', facts);
    for (const entry of context.log.slice(model.applied)) {
      const action = [model.life, model.applied, entry].join();
      this.#actions.set(action, (this.#actions.get(action) ?? 0) + 1);
      this.#judgeOwner(id, entry, revision);
      apply(model, entry, trueTime(scene));
      if (model.isWorking) this.#keys.getOrInsert(`${model.life} ${model.visit}`, undefined);
      scene.count(`applied ${entry[0]}`);
    }
    if (instance.isDone) return void this.#models.delete(id);
    if (instance.setAside !== undefined) {
      must(nextLetter(model)?.mayThrow === true, 'only an instance that throws is set aside', { ...facts, model });
      scene.count('set aside');
    }
    this.#judgeLetters(id, model, isSetAside(before));
  }

  #judgeOwner(id: string, [, , name]: Entry, revision: number): void {
    const partition = keysOf('flow', id).inbox.split('/')[2];
    const claims = this.#scene.keys.below(`flow/partition/${partition}/`, revision - 1);
    const isOwner = claims.some(({ lease }) => this.#programs.get(name)?.leases.has(lease));
    must(isOwner, 'only the owner of an instance commits', { id, name, revision, claims });
  }

  /** The store keeps the letters that are not yet applied. Only a retry may drop the one that has failed. */
  #judgeLetters(id: string, model: Model, isRetry: boolean): void {
    const { inbox, held } = keysOf('flow', id);
    const stored = [inbox, held].flatMap((prefix) => this.#scene.keys.below(prefix)).map(({ value }) => value);
    const failed = nextLetter(model);
    if (isRetry && failed !== undefined && !stored.includes(failed.text)) {
      model.letters = model.letters.filter((each) => each !== failed);
      this.#scene.count(failed.kind === 'result' ? 'rerun' : 'skipped');
    }
    const lost = model.letters.filter((letter) => !stored.includes(letter.text) && !isStale(model, letter));
    must(lost.length === 0, 'no letter is lost', { id, lost, model });
  }
}
