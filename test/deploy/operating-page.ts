/** The tasks of docs/operating.md, as commands and as sentences that a test must act on. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { blocksOf, root } from '../access/guide-shell.js';
import { onMachine } from './production-page.js';

const PAGE = 'docs/operating.md';
const [reload = '', update = ''] = blocksOf(PAGE, {})('sh');

export type PageStep = { readonly command: string } | { readonly sentence: string };

const sections = readFileSync(join(root, PAGE), 'utf8').split(/^#+ /m);

/** The numbered steps of each section that has some, by its heading. */
export const tasks = new Map(
  sections.flatMap((section) => {
    const [heading = ''] = section.split('\n');
    const steps = [...section.matchAll(/^(\d+)\. (.*)$/gm)].map(([, number, line = ''], at) => {
      assert.equal(Number(number), at + 1, `"${heading}" has a second list of steps: give it a heading of its own`);
      return stepOf(line);
    });
    return steps.length === 0 ? [] : [[heading, steps] as const];
  }),
);

function stepOf(line: string): PageStep {
  if (line.includes('(#reload-nats)')) return { command: reload };
  if (line.includes('(#update-the-nodes)')) return { command: update };
  const [, command] = /`((?:quorate|quoratectl|sh|ssh|scp|for|mkdir) [^`]*)`/.exec(line) ?? [];
  if (command === undefined) return { sentence: line };
  if (!line.endsWith('the same for n2 and n3.')) return { command };
  return { command: [1, 2, 3].map((host) => onMachine(host, command)).join('\n') };
}
