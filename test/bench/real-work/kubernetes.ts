/** The benchmark's Kubernetes case: a control plane creates, rolls and deletes pods on a running store. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import type { Readable } from 'node:stream';

interface Figures {
  /** Of the API server to the store. */
  requests: number;
  request_mean_ms: number;
  /** From the start of the API server until the namespace is deleted. */
  seconds: number;
}

/**
 * `pods` is a multiple of 5. The API server compacts the whole store, and its keys stay there.
 * The load has a process of its own, so that its watches and timers end with it.
 */
export async function runKubernetes(endpoints: readonly string[], pods: number): Promise<Figures> {
  if (!(pods > 0 && pods % 5 === 0)) throw new Error(`the number of pods is ${pods}: give a positive multiple of 5`);
  const child = fork(new URL('../../kubernetes/load.js', import.meta.url), [endpoints.join(','), String(pods)], {
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  });
  let figures: Figures | undefined;
  child.on('message', (message) => (figures = message as Figures));
  const [errors] = await Promise.all([text(child.stderr as Readable), once(child, 'close')]);
  if (figures !== undefined) return figures;
  throw new Error(`the Kubernetes load ended with ${child.signalCode ?? child.exitCode}:\n${errors.trim()}`);
}
