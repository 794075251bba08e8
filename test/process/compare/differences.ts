/** The last release, and how the checkout is meant to differ from it. A new release empties the list. */
import type { CommandName, SituationName } from './rows.js';
import type { Outcome } from './run.js';

/** Version 0.8.0. */
export const LAST_RELEASE = '136cc0ab';

interface Difference {
  /** It holds for each of these commands in each of these situations. */
  readonly commands: readonly CommandName[];
  readonly situations: readonly SituationName[];
  readonly was: Partial<Outcome>;
  readonly is: Partial<Outcome>;
  readonly reason: string;
}

export const differences: readonly Difference[] = [
  {
    commands: ['watch', 'lock', 'lock -- sleep', 'test-server', 'inspect', 'up'],
    situations: ["a task runner's terminal closes"],
    was: { outlives: true },
    is: { outlives: false, holds: false },
    reason: 'Only nohup protects a command from a hang-up. Otherwise it would keep its lock or its ports for ever.',
  },
  {
    commands: ['watch', 'watch -- sleep', 'lock', 'lock -- sleep', 'elect', 'lease keep-alive'],
    situations: ['SIGHUP'],
    was: { outlives: true },
    is: { outlives: false, holds: false },
    reason: 'A supervisor may stop a command with SIGHUP.',
  },
  {
    commands: ['watch', 'watch -- sleep', 'lease keep-alive'],
    situations: ['SIGHUP'],
    was: { code: 143 },
    is: { code: 129 },
    reason: 'SIGHUP ends these, before the SIGTERM that the release needs.',
  },
  {
    commands: ['watch'],
    situations: ["a task runner's terminal closes"],
    was: { code: 143 },
    is: { code: 129 },
    reason: 'The hang-up ends it, before the SIGTERM that the release needs.',
  },
  {
    commands: ['lock -- trap'],
    situations: ['a pipe'],
    was: { stdout: 'done\n' },
    is: { stdout: 'trapped\ndone\n' },
    reason: 'The command under a lock gets the signals that quoratectl was given.',
  },
  {
    commands: ['lock', 'elect', 'test-server', 'inspect', 'up'],
    situations: ['SIGINT from a program at a terminal'],
    was: { code: 130 },
    is: { code: 0 },
    reason: 'A script that sends SIGINT gets the same exit code at a terminal as without one.',
  },
  {
    commands: ['watch'],
    situations: ['SIGINT from a program at a terminal'],
    was: { code: 130 },
    is: { code: 5 },
    reason: 'A script that sends SIGINT gets the same exit code at a terminal as without one.',
  },
  {
    commands: ['lock -- sleep'],
    situations: ['SIGINT from a program at a terminal'],
    was: { outlives: true },
    is: { outlives: false, code: 255, holds: false, holdsAtEnd: false },
    reason: 'The terminal has sent nothing to the command under the lock, so quoratectl passes the signal on.',
  },
  {
    commands: ['lock -- exit 7'],
    situations: ['a full log', 'a warning and a full log'],
    was: { code: 6 },
    is: { code: 7 },
    reason: 'A diagnostic that cannot be written changes nothing.',
  },
  {
    commands: ['lock -- sleep'],
    situations: ['its terminal closes'],
    was: { code: 6 },
    is: { code: 255 },
    reason: 'A diagnostic that cannot be written changes nothing.',
  },
  {
    commands: ['quorate --version'],
    situations: ['a full output'],
    was: { printsStack: true },
    is: { printsStack: false },
    reason: 'A full disk is no bug.',
  },
  {
    commands: ['watch --command-timeout'],
    situations: ['an outage'],
    was: { outlives: true },
    is: { outlives: false, code: 5 },
    reason: 'A script that gives a timeout wants to learn that the cluster is gone.',
  },
  {
    commands: ['watch --prefix'],
    situations: ['a paused reader and a compaction'],
    was: { outlives: false, code: 5 },
    is: { outlives: true, code: 143, stdout: '1803 lines, hash 31942195' },
    reason: 'A watch buffers the changes for a reader that has paused.',
  },
];
