/**
 * A *workflow* runs an XState machine durably. Each *instance* of it is a record in the store (records.ts). Programs
 * put events into its inbox, and the worker that owns its partition applies them (turn.ts).
 */
import { type AnyStateMachine, matchesState, type StateValue } from 'xstate';
import { badRequest, QuorateError } from '../../../common/api/errors.js';
import { checkClient, stringOf } from '../../arguments/kinds.js';
import { CALL_OPTIONS, callOptionsOf } from '../../arguments/option-names.js';
import { optionsOf } from '../../arguments/options.js';
import { WAIT_OPTIONS } from '../../connection/wait.js';
import { hiddenOf } from '../../hidden.js';
import { Scope } from '../../scope/scope.js';
import { keyExists, keyMissing, op } from '../../txn.js';
import type { CallOptions, Client } from '../../types.js';
import { readOnce } from '../../values/mirror.js';
import { kvsOf } from '../reads.js';
import { jsonCopy, toJson, validOnly } from '../records.js';
import { durationOf } from '../tasks/scheduling.js';
import { announce } from './announce.js';
import { type Chart, chartOf } from './chart.js';
import { Draft, requireEvent } from './draft.js';
import { readInstance, retryInstance } from './operations.js';
import { changesOf, type Instance, instanceDecoder, keysOf, statusOf } from './records.js';
import type { InstanceSnapshot, Workflow, WorkflowOptions } from './types.js';
import { work } from './worker.js';

const OPTIONS = { migrate: 'function', removeAfterMs: 'number', inspect: 'inspector' } as const;
const LIST_OPTIONS = { state: 'string', status: ['active', 'done', 'setAside'], ...WAIT_OPTIONS } as const;
const WORK_OPTIONS = { signal: 'signal', onError: 'function', concurrency: 'number', ttlMs: 'number' } as const;

/** The instances of `machine` below `<name>/`. Throws if it uses what cannot be stored, such as a spawned actor. */
export function createWorkflow<Machine extends AnyStateMachine>(
  client: Client,
  name: string,
  machine: Machine,
  options?: WorkflowOptions,
): Workflow<Machine> {
  checkClient('createWorkflow', client, name);
  const chart = chartOf(name, machine, optionsOf('createWorkflow', options, OPTIONS));
  durationOf('removeAfterMs', chart.removeAfterMs);
  /** The start and the events of one instance keep the order of their calls. */
  const scopeOf = (id: string, call: CallOptions): Scope =>
    Scope.ofCall(client, call).with({ line: keysOf(name, stringOf('the id of the instance', id)).inbox });
  return {
    start: async (id, input, call) => start(scopeOf(id, callOptionsOf('start', call)), chart, id, input),
    send: async (id, event, given) => {
      const call = optionsOf('send', given, { eventId: 'string', ...CALL_OPTIONS });
      return send(scopeOf(id, call), name, id, event, call.eventId);
    },
    snapshot: async (id, call) => {
      const scope = scopeOf(id, callOptionsOf('snapshot', call)).with({ line: undefined });
      const record = await readInstance(scope, name, id);
      return record && snapshotOf(record.value);
    },
    list: async (given) => {
      const { state, status, ...wait } = optionsOf('list', given, LIST_OPTIONS);
      const keeps = (each: Instance) =>
        matchesState(state ?? each.value, each.value) && statusOf(each) === (status ?? statusOf(each));
      const { finished: key, instance: secondPrefix } = keysOf(name, '');
      const source = { key, prefix: true, secondPrefix, decode: instanceDecoder(name), keeps };
      const found = await readOnce(client, 'the instances were not read', source, wait);
      const instances = found.flatMap((record) => validOnly(record, {})?.value ?? []);
      return instances.sort((a, b) => a.startedAtMs - b.startedAtMs).map(snapshotOf);
    },
    retry: async (id, given) => {
      const call = optionsOf('retry', given, { skipEvent: 'boolean', ...CALL_OPTIONS });
      return retryInstance(scopeOf(id, call), name, id, call.skipEvent);
    },
    work: async (given) => work(client, chart, optionsOf('work', given, WORK_OPTIONS)),
  };
}

async function start(scope: Scope, chart: Chart, id: string, given: unknown): Promise<void> {
  const { input } = jsonCopy({ input: given }, 'the input of an instance');
  const draft = Draft.start(chart, id, input, (await scope.time()).latest_ms);
  const { instance, finished } = keysOf(chart.name, id);
  const changes = changesOf(chart.name, undefined, draft.instance, draft.begun);
  const { succeeded } = await scope.commit([keyMissing(instance), keyMissing(finished)], changes);
  if (!succeeded) throw errorOf('FailedPrecondition', chart.name, id, 'exists already');
  announce(chart, draft);
}

async function send(scope: Scope, name: string, id: string, given: unknown, eventId?: string): Promise<boolean> {
  const event = jsonCopy(requireEvent(given), 'the event');
  const letter = toJson({ event, atMs: (await scope.time()).latest_ms });
  const keys = keysOf(name, id);
  if (eventId === '') throw badRequest('client: the eventId is empty; give each event its own, or leave it out');
  const marks = eventId === undefined ? [] : [keys.accepted + eventId];
  const marking = marks.map((mark) => op.put(mark, ''));
  // After an import, letters are in the order of their keys.
  const { nextTimestamp, random } = hiddenOf(scope.client);
  const { succeeded, responses } = await scope.commit(
    [keyExists(keys.instance), ...marks.map((mark) => keyMissing(mark))],
    [op.put(`${keys.inbox}${nextTimestamp()}-${random.bytes(8).toHex()}`, letter), ...marking],
    [keys.finished, ...marks].map((key) => op.get(key, { keysOnly: true })),
  );
  if (succeeded) return true;
  const [isFinished, isAccepted] = responses.map((response) => kvsOf(response).length > 0);
  if (isAccepted) return false;
  throw isFinished
    ? errorOf('FailedPrecondition', name, id, 'has finished')
    : errorOf('NotFound', name, id, 'is unknown');
}

const errorOf = (code: QuorateError['code'], name: string, id: string, what: string): QuorateError =>
  new QuorateError(code, `quorate: the instance ${JSON.stringify(id)} of ${name} ${what}`);

function snapshotOf(instance: Instance): InstanceSnapshot<never> {
  const { id, value, context, output, setAside } = instance;
  const reason = setAside && { reason: setAside.reason };
  const shown = { id, status: statusOf(instance), value, context, output, ...reason };
  // Not enumerable, so that the snapshot prints and compares as data.
  return Object.defineProperty(shown, 'matches', { value: (state: StateValue) => matchesState(state, value) }) as never;
}
