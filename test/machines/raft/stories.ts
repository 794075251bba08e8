/** All stories: test cases that run against the raft chart or against a mutant of it. */
import { causesStories } from './causes.stories.js';
import { cornersStories } from './corners.stories.js';
import { electionStories } from './election.stories.js';
import { everywhereStories } from './everywhere.stories.js';
import { earlyElectionStories } from './early-election.stories.js';
import { lastResortStories } from './last-resort.stories.js';
import { lostTailStories } from './lost-tail.stories.js';
import { leaderStories } from './leader.stories.js';
import { logStories } from './log.stories.js';
import { rolesStories } from './roles.stories.js';
import { slowLinkStories } from './slow-links.stories.js';
import { followingStories } from './following.stories.js';
import { progressStories } from './progress.stories.js';
import { timerStories } from './timers.stories.js';
import { trimmingStories } from './trimming.stories.js';
import type { Stories } from './stage.js';

export const allStories: Stories = new Map([
  ...electionStories,
  ...earlyElectionStories,
  ...causesStories,
  ...logStories,
  ...leaderStories,
  ...lastResortStories,
  ...lostTailStories,
  ...everywhereStories,
  ...rolesStories,
  ...cornersStories,
  ...slowLinkStories,
  ...followingStories,
  ...progressStories,
  ...timerStories,
  ...trimmingStories,
]);
