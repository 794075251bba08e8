/** Runs the stories against the unmodified raft chart. */
import test from 'node:test';
import { raftChart } from '../../../machines/raft/raft.machine.js';
import { stagesOf } from './stage.js';
import { allStories } from './stories.js';

for (const [name, story] of allStories) test(name, () => story(stagesOf(raftChart)));
