/**
 * How a workflow is stored below its name. Times are the cluster's, and `P` is the partition of the instance `ID`.
 *
 * - `instance/ID` is an `Instance`. It moves to `finished/ID` when its machine is done.
 * - `queue/P/inbox/ID/…` is a `Letter` for it. While it is set aside, those wait in `held/ID/…`, out of the way.
 * - `queue/P/timer/TIME/ID` wakes it, so that no worker has to remember its timers.
 * - `accepted/ID/EVENT_ID` shows that it has got an event.
 * - `invoke/…` has the tasks of its invocations.
 */
import type { AnyEventObject } from 'xstate';
import { fromText } from '../../../common/base/bytes.js';
import { op } from '../../txn.js';
import type { Op } from '../../types.js';
import { escapeName } from '../partitions/roster.js';
import { recordDecoder, toJson } from '../records.js';
import { dropIfBegun, newTask, putRecord } from '../tasks/task-records.js';
import type { InstanceSnapshot, StoredSnapshot } from './types.js';

export interface Timer {
  /** By which the machine cancels it. That of an `after` is the type of its event. */
  readonly id: string | undefined;
  readonly event: AnyEventObject;
  readonly fromMs: number;
  /** Null for an `after` that has fired, while its state stays active. */
  dueMs: number | null;
}

/** The input of an invocation's task. `src` is the machine's name for the promise. */
export type Work = Readonly<{ instance: string; task: string; src: string; input?: unknown }>;

export interface Instance extends StoredSnapshot {
  readonly id: string;
  readonly startedAtMs: number;
  /** For each history state, the ids of the states that it remembers. */
  readonly history: Readonly<Record<string, readonly string[]>>;
  readonly isDone: boolean;
  readonly output?: unknown;
  /** The time of its last event or timer. */
  timeMs: number;
  timers: Timer[];
  /** The time in its timer key, if it has one. */
  wakeMs?: number | undefined;
  /** Those of the active states. `task` is null once the result is applied. */
  invocations: { readonly id: string; readonly src: string; task: string | null }[];
  /** How often each invocation has begun, by its id. */
  readonly counts: Record<string, number>;
  /** If a letter has failed, `keys` are where it may be. If that has no output, `rerun` is its invocation. */
  readonly setAside?: { readonly reason: string; readonly keys?: string[]; readonly rerun?: Work } | undefined;
}

export const statusOf = ({ isDone, setAside }: Instance): InstanceSnapshot['status'] =>
  setAside ? 'setAside' : isDone ? 'done' : 'active';

export const runs = ({ invocations }: Instance, task: string) => invocations.some((each) => each.task === task);

/** What a promise has resolved or rejected with, or else the `problem` that keeps the machine from knowing. */
export type Result = Readonly<{ output?: unknown; error?: unknown; problem?: string }>;

/** An event that was sent, or else the result of an invocation. */
export type Letter = Result & Readonly<{ atMs?: number; event?: AnyEventObject; work?: Work }>;

export const PARTITIONS = 16;

export const tasksOf = (name: string): string => `${name}/invoke`;

export const queueOf = (name: string, partition: number): string => `${name}/queue/${partition}/`;

/** Sorts as the number does. */
const padded = (number: number): string => String(number).padStart(16, '0');

/** Those that end with a slash are prefixes. */
export function keysOf(name: string, id: string) {
  const escaped = escapeName(id);
  // Simple enough to be one line in any language.
  const queue = queueOf(name, fromText(id).reduce((sum, byte) => sum + byte, 0) % PARTITIONS);
  return {
    instance: `${name}/instance/${escaped}`,
    finished: `${name}/finished/${escaped}`,
    inbox: `${queue}inbox/${escaped}/`,
    held: `${name}/held/${escaped}/`,
    accepted: `${name}/accepted/${escaped}/`,
    timer: (due_ms: number): string => `${queue}timer/${padded(due_ms)}/${escaped}`,
    /** Keeps the order of the letters. */
    heldAs: (key: string, revision: number): string => `${name}/held/${escaped}/${padded(revision)}/${key}`,
  };
}

/** The instance that a key of a queue concerns, and a timer's time. Undefined for any other key. */
export function queuedIn(name: string, key: string): { id: string; due_ms?: number } | undefined {
  const [, , kind, first = '', second = ''] = key.slice(`${name}/`.length).split('/');
  const id = (kind === 'timer' ? second : first).replace(/%25|%2F/g, decodeURIComponent);
  const { inbox, timer } = keysOf(name, id);
  if (key === timer(Number(first))) return { id, due_ms: Number(first) };
  return key.startsWith(inbox) ? { id } : undefined;
}

export const instanceDecoder = (name: string) =>
  recordDecoder<Instance>((fields, key) => {
    const { id, isDone, value, timers, invocations, timeMs } = fields;
    const isOwn = typeof id === 'string' && keysOf(name, id)[isDone ? 'finished' : 'instance'] === key;
    const isWhole = value != null && Array.isArray(timers) && Array.isArray(invocations) && Number.isFinite(timeMs);
    return isOwn && isWhole ? (fields as unknown as Instance) : 'it is not the record of the instance in its key';
  });

/** A promise that rejects is not run again. So attempts are used up only by workers that die. */
export const taskOf = (name: string, work: Work, dueAtMs: number): Op =>
  putRecord(tasksOf(name), newTask(work.task, work, { attemptsMax: 10, scheduledAtMs: dueAtMs, dueAtMs }));

/** Stores an instance's next record, together with its timer key and its tasks. */
export function changesOf(name: string, before: Instance | undefined, after: Instance, begun: Work[] = []): Op[] {
  const keys = keysOf(name, after.id);
  const changes = [op.put(after.isDone ? keys.finished : keys.instance, toJson(after))];
  if (after.isDone) changes.push(op.delete(keys.instance), ...deletions(keys.inbox, keys.held));
  if (before?.wakeMs !== after.wakeMs) {
    if (before?.wakeMs !== undefined) changes.push(op.delete(keys.timer(before.wakeMs)));
    if (after.wakeMs !== undefined) changes.push(op.put(keys.timer(after.wakeMs), ''));
  }
  // [safety] A promise runs even if its state is left before a worker has got to it.
  const left = before?.invocations.flatMap(({ task }) => (task && !runs(after, task) ? task : [])) ?? [];
  const drops = left.map((task) => dropIfBegun(tasksOf(name), task));
  return [...changes, ...begun.map((work) => taskOf(name, work, after.timeMs)), ...drops];
}

export const deletions = (...prefixes: string[]): Op[] => prefixes.map((key) => op.delete(key, { prefix: true }));
