/** A cluster in memory with a scheduler, and workers whose reports are collected. */
import type { TestContext } from 'node:test';
import { testCluster } from 'quorate/testing';
import * as quorate from '../../../../client/index.js';
import { follow } from '../../client-of.js';

export const never = (): Promise<never> => new Promise(() => undefined);

export async function stage(t: TestContext) {
  const cluster = await testCluster({ members: 1, seed: 1 });
  t.after(() => cluster[Symbol.asyncDispose]());
  const client = await cluster.client();
  const tasks = quorate.createTaskScheduler(client, 't');
  /** What `onError` got, as "task: message". */
  const reports: string[] = [];
  const onError = (error: unknown, task?: quorate.Task) =>
    reports.push(`${task?.name}: ${error instanceof Error ? error.message : typeof error}`);
  const work = (options: Omit<quorate.LastingWorkerOptions, 'name'>, own = client) =>
    follow(quorate.createTaskScheduler(own, 't').work({ name: 'w', onError, ...options }));
  const namesIn = async (state: quorate.TaskState) => (await tasks.list({ state })).map(({ name }) => name);
  const scheduleAll = async (names: Iterable<string>, options?: quorate.ScheduleOptions): Promise<void> => {
    for (const name of names) await tasks.schedule(name, null, options);
  };
  return { cluster, client, tasks, reports, work, namesIn, scheduleAll };
}
