/** Runs the code blocks of a guide as its reader does: in one directory, in shells that have read `secrets.env`. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { findNatsServer } from '../../server/nats-server/program.js';
import { endChild } from '../../server/process/process-control.js';
import { makeRealDirectory } from '../process/support/real-directory.js';

export const root = fileURLToPath(new URL('../../..', import.meta.url));

/** The blocks of a page by language, with free ports in place of the printed ones. */
export function blocksOf(page: string, ports: Readonly<Record<string, number | undefined>>) {
  const text = readFileSync(join(root, page), 'utf8').replace(/(?<=:)\d+/g, (port) => String(ports[port] ?? port));
  return (language: string): string[] =>
    [...text.matchAll(/^```(\w+)\n([^]*?)^```$/gm)].flatMap(([, name, code = '']) => (name === language ? [code] : []));
}

export function openShells(t: TestContext) {
  const cwd = makeRealDirectory('quorate-recipe-');
  const PATH = [join(root, 'deploy/bin'), dirname(findNatsServer().path), process.env['PATH']].join(':');
  const options = { cwd, env: { PATH, HOME: cwd } };
  const children: ChildProcess[] = [];
  t.after(async () => {
    for (const child of children.reverse()) await endChild(child, 30_000);
    rmSync(cwd, { recursive: true, force: true });
  });
  const shell = (script: string) => promisify(execFile)('bash', ['-ec', script], options);
  const inShell = (script: string) => shell(`. ./secrets.env\n${script}`);
  const start = (line: string, ready: RegExp): Promise<{ output(): string; stop(): Promise<unknown> }> =>
    new Promise((resolve, reject) => {
      const child = spawn('bash', ['-ec', `. ./secrets.env; exec env ${line.trim()} 2>&1`], options);
      children.push(child);
      let output = '';
      const started = { output: () => output, stop: () => endChild(child, 30_000) };
      child.stdout.on('data', (text: Buffer) => ready.test((output += text.toString())) && resolve(started));
      child.once('close', () => reject(new Error(output)));
    });
  return { cwd, shell, inShell, start };
}
