/** The configurations in which a disk zeroes the end of a log. */
import { type Configuration, firstLeader } from './configuration.js';

export const zeroedLogs: readonly Configuration[] = [
  {
    name: 'zeroed-log',
    nodes: '3',
    start: `${firstLeader}
      # Member 1 commits an entry that only member 2 has acknowledged, and restarts. Member 2 loses that entry.
      propose 1 a
      write 1
      deliver 2
      write 2
      deliver 1
      drop 2 3
      reboot 1
      zero 2
      timeout 3`,
    events: { 'nominate 1|2|3': 2 },
    bounds: { term: 4 },
  },
  {
    name: 'zeroed-at-any-moment',
    nodes: '3',
    start: firstLeader,
    events: { 'propose 1 a': 1, 'zero 1|2': 1, 'timeout 1|2': 1, 'nominate 3': 1 },
    bounds: { term: 3 },
  },
  {
    name: 'zeroed-log-of-five',
    nodes: '5',
    start: `${firstLeader}
      # Members 2 and 3 have acknowledged an entry, but the leader has not heard so yet. Member 2 loses it.
      propose 1 a
      write 1
      deliver 2 3
      write 2 3
      drop 4 5
      zero 2`,
    events: { 'timeout 2': 1 },
    bounds: { term: 3 },
  },
  {
    // The leader of an earlier term cannot tell what a member has acknowledged since.
    name: 'zeroed-log-and-old-leader',
    nodes: '3',
    start: `${firstLeader}
      # Member 3 leads term 3, and commits with member 2, which loses the last entry. Member 1 knows nothing of it.
      timeout 2
      nominate 3
      stabilize 2 3
      propose 3 a
      write 3
      deliver 2
      write 2
      deliver 3
      drop 1 2
      reboot 3
      zero 2`,
    events: { 'nominate 2': 2, 'reboot 1': 1 },
    bounds: { term: 4 },
  },
];
