/** How long a stream waits for the response to its opening. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StreamTimeouts } from '../../../client/watch/timeouts.js';
import { manualClock, sameChance } from '../manual-clock.js';

interface Stage {
  readonly names?: readonly string[];
  readonly member?: string;
  readonly replica?: string;
  readonly hasOpened?: true;
  readonly failures: number;
}

function isQuick({ names = [], member, replica, hasOpened, failures }: Stage): boolean {
  const clock = manualClock();
  const connection = { clock, random: sameChance, members: { names }, replica, slack_ms: () => 0 };
  const attachment = { current: {}, session: null, member, received_ms: clock.now_ms() };
  const watchers = { responseDueSince_ms: null };
  const timeouts = new StreamTimeouts(connection as never, attachment as never, watchers, { isHolding: false });
  if (hasOpened) timeouts.noteOpened();
  for (let failure = 0; failure < failures; failure++) timeouts.nextBackoff();
  clock.stall(1_000);
  return timeouts.lossReason() !== null;
}

test('an opening that a frozen member may have got is soon repeated, but a slow network gets its time', () => {
  const names = ['n1', 'n2'];
  const quick: readonly Stage[] = [
    { names, failures: 0 },
    { names, failures: 7 },
    { failures: 1 },
    { hasOpened: true, failures: 2 },
  ];
  const patient: readonly Stage[] = [
    { names, failures: 8 },
    { names, member: 'n1', failures: 1 },
    { failures: 0 },
    { failures: 8 },
    { hasOpened: true, failures: 1 },
    { replica: 'shop', failures: 1 },
  ];
  assert.deepEqual([...quick, ...patient].filter(isQuick), quick);
});
