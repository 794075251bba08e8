/** Runs the code blocks of a guide as its reader does: in one directory, in shells that have read `secrets.env`. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { findNatsServer } from '../../server/nats-server/program.js';
import { directoryOnDisk } from '../support/directories.js';
import { Program } from '../support/programs.js';

export const root = fileURLToPath(new URL('../../..', import.meta.url));

/** The blocks of a page by language, with free ports in place of the printed ones. */
export function blocksOf(page: string, ports: Readonly<Record<string, number | undefined>>) {
  const text = readFileSync(join(root, page), 'utf8').replace(/(?<=:)\d+/g, (port) => String(ports[port] ?? port));
  return (language: string): string[] =>
    [...text.matchAll(/^```(\w+)\n([^]*?)^```$/gm)].flatMap(([, name, code = '']) => (name === language ? [code] : []));
}

export function openShells(t: TestContext) {
  const cwd = directoryOnDisk();
  const PATH = [join(root, 'deploy/bin'), dirname(findNatsServer().path), process.env['PATH']].join(':');
  const options = { cwd, env: { PATH, HOME: cwd } };
  const programs: Program[] = [];
  t.after(async () => {
    for (const program of programs.reverse()) await program.stop();
  });
  const shell = (script: string) => promisify(execFile)('bash', ['-ec', script], options);
  const inShell = (script: string) => shell(`. ./secrets.env\n${script}`);
  const start = async (line: string, ready: RegExp): Promise<Program> => {
    const script = `. ./secrets.env; exec env ${line.trim()} 2>&1`;
    const program = new Program('bash', ['-ec', script], { cwd, wholeEnv: options.env });
    programs.push(program);
    await program.printed(ready);
    return program;
  };
  return { cwd, shell, inShell, start };
}
