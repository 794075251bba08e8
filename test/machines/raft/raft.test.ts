/** Runs the stories against the unmodified raft chart. Stories that differ only in state or message share a test. */
import test from 'node:test';
import { raftChart } from '../../../machines/raft/raft.machine.js';
import { stagesOf } from './stage.js';
import { allStories } from './stories.js';

const stories = [...allStories].map(([name, story]) => ({ name, story, sentence: name.replace(/ \(.*\)$/, '') }));

for (const sentence of new Set(stories.map((each) => each.sentence))) {
  test(sentence, () => {
    for (const { name, story } of stories.filter((each) => each.sentence === sentence)) {
      try {
        story(stagesOf(raftChart));
      } catch (cause) {
        throw new Error(name, { cause });
      }
    }
  });
}
