/** Every script in this folder still produces its recorded output. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import test from 'node:test';
import { readScenario, scenarioNames, scenarioPath } from './files.js';
import { play, print } from '../../playground/player/scenario.js';

const files = scenarioNames();

test('there are scenarios', () => assert.ok(files.length > 0));

for (const name of files) {
  test(`scenario ${name}`, () => {
    const blocks = readScenario(name);
    const after = play(blocks).blocks;
    if (process.env['UPDATE'] === '1') {
      writeFileSync(scenarioPath(name), print(after));
      return;
    }
    for (const block of after) assert.equal(block.output, block.expected, block.commands.join('\n'));
  });
}
