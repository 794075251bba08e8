/** Rights hold in the scripts for what the focus on accounts does not reach. */
import './engine/small-limits.js';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as scripts from './auth/rule-scripts.js';

const { playDivergedRoles, ...others } = scripts;
const diverged = { playDivergedLeader: playDivergedRoles('leader'), playDivergedFollower: playDivergedRoles('one') };

for (const [name, play] of Object.entries({ ...others, ...diverged })) {
  test(`the honest cluster passes ${name}`, async () => {
    assert.equal((await play(1))?.message, undefined);
  });
}
