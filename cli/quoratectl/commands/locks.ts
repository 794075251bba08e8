/** `locks`: the holder of each lock, and the number of waiters. */
import type { Command } from 'commander';
import { fromText, toText } from '../../../common/base/bytes.js';
import type { LockList } from '../../../common/fields/lock-fields.js';
import { shownBytes } from '../../../common/text/escaping.js';
import { freeingCommand, lockTable } from '../../../common/listings/locks.js';
import { defineCommand, type Run } from '../command-context.js';
import { usageWithExample } from '../command-error.js';
import { leaseHex } from '../output/format-lease.js';
import { alignedLines, type Output } from '../output/printer.js';

const description = `Shows the holder, the time left on its lease, the number of waiters, and the command that frees the
lock. Locks of etcd clients are included. You see only the locks whose keys you may read.`;

export const locksCommand = (): Command =>
  defineCommand('locks', 'List locks, semaphores and elections with their holders', locks, ['keys'])
    .usage('[prefix]')
    .summary(description);

const locks: Run<unknown> = async (context, [prefix = '', ...rest]) => {
  if (rest.length > 0) throw usageWithExample('too many arguments for locks', 'at most a prefix', 'locks jobs/');
  const client = await context.client();
  const list = await client.listLocks(fromText(prefix));
  await context.print(locksOutput, list);
  if (context.format() === 'table') context.terminal.out(`${lockTable(list).notes.join('\n')}\n`);
};

const locksOutput: Output<LockList> = {
  simple: (list) => {
    const { columns, rows, notes } = lockTable(list);
    if (rows.length === 0) return notes;
    return [...alignedLines([columns, ...rows]), '', ...notes];
  },
  table: (list) => {
    const { columns, rows } = lockTable(list);
    return { titles: columns, rows };
  },
  json: ({ locks, more }) => ({
    locks: locks.map((lock) => ({
      ...lock,
      name: toText(lock.name) ?? shownBytes(lock.name),
      kind: lock.permits > 0 ? 'semaphore' : lock.kind,
      lease: leaseHex(lock.lease),
      free_command: freeingCommand(lock),
    })),
    more,
  }),
};
