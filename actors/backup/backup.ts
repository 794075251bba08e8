/** The backup actor: writes the state as etcd snapshot files, for clients to download and for the schedule. */
import { fromCallback } from 'xstate';
import { unreachable } from '../../common/base/invariant.js';
import { flushNow } from '../shared/flush-now.js';
import type { BackupMessage, Reply, WrittenBackup } from '../shared/messages/backup.js';
import { CopyQueue } from './copy-queue.js';
import { asCopyError, type CopyPorts, copyState } from './copy.js';
import { Downloads } from './downloads.js';

export const backupActor = fromCallback<BackupMessage, { readonly ports: CopyPorts }>(({ input, receive, system }) => {
  const { ports } = input;
  const queue = new CopyQueue(ports.clock);
  const downloads = new Downloads(ports, queue);
  // [safety] A copy contains only what is flushed.
  const begin = (): Promise<string> => flushNow(system, ports.kv).then(() => downloads.begin());
  const write = async (path: string): Promise<WrittenBackup> => {
    await flushNow(system, ports.kv);
    return queue.run((signal) => writeFile(ports, path, signal));
  };
  receive((message) => {
    switch (message.type) {
      case 'begin':
        return answer(message.reply, begin);
      case 'read':
        return answer(message.reply, () => downloads.read(message.request));
      case 'end':
        return answer(message.reply, () => downloads.end(message.id));
      case 'write':
        return answer(message.reply, () => write(message.path));
      default:
        return unreachable(message);
    }
  });
  return () => {
    queue.stop();
    downloads.endAll();
  };
});

function answer<T>(reply: Reply<T>, work: () => T | Promise<T>): void {
  const working = new Promise<T>((resolve) => resolve(work()));
  reply(working.catch((error: unknown) => Promise.reject(asCopyError(error))));
}

async function writeFile(ports: CopyPorts, path: string, signal: AbortSignal): Promise<WrittenBackup> {
  const file = await ports.copyFiles.part(path);
  try {
    let taken_ms: number | undefined;
    const result = await copyState(ports, file, signal, () => {
      taken_ms ??= ports.clock.wall_ms();
    });
    signal.throwIfAborted();
    await file.publish();
    return { ...result, taken_ms: taken_ms ?? ports.clock.wall_ms() };
  } finally {
    await file.close();
  }
}
