/** Builds the Raft chart with a planted bug, from a copy of its source. The source itself is never changed. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { transformWithOxc } from 'vite';
import type { RaftMachine } from '../../playground/player/raft-actor.js';
import type { PlantedBug } from './planted-bugs.js';

const RAFT = 'machines/raft';

function withBug(source: string, { file, right, wrong }: PlantedBug): string {
  const parts = source.split(right);
  if (parts.length === 2) return parts.join(wrong);
  throw new Error(`${RAFT}/${file} must contain this text once, but has it ${parts.length - 1} times: ${right}`);
}

/** Throws if the bug no longer applies to the source. */
export async function chartWith(bug: PlantedBug): Promise<RaftMachine> {
  const file = join(RAFT, bug.file);
  const { code } = await transformWithOxc(withBug(readFileSync(file, 'utf8'), bug), file);
  // Inside the checkout, so that the copy finds the packages.
  mkdirSync('.cache', { recursive: true });
  const copy = mkdtempSync(resolve('.cache', 'planted-'));
  try {
    cpSync(join('dist', RAFT), join(copy, RAFT), { recursive: true });
    symlinkSync(resolve('dist', 'common'), join(copy, 'common'));
    writeFileSync(join(copy, file.replace(/ts$/, 'js')), code);
    const url = pathToFileURL(join(copy, RAFT, 'raft.machine.js'));
    const { raftChart } = (await import(url.href)) as { raftChart: RaftMachine };
    return raftChart;
  } finally {
    rmSync(copy, { recursive: true });
  }
}
