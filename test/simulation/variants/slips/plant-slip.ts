/** Replaces one piece of source text in a copy of the build. The source itself is never changed. */
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Quorate } from '../../programs/program.js';

export interface Slip {
  /** The beginning of its file's path. A folder lets the text move between files. */
  readonly within: string;
  /** Must occur there exactly once. It may be wrapped in any way. */
  readonly right: string;
  readonly wrong: string;
}

const COPIED = ['client', 'machines'];
const SHARED = ['common', 'transport'];

function patternOf(text: string): RegExp {
  const tokens = text.match(/\w+|\S/g) ?? [];
  return new RegExp(tokens.map((token) => token.replace(/\W/, '\\$&')).join('\\s*'), 'g');
}

/** The file with the slip in it. Throws if the slip no longer applies to the source. */
function withSlip({ within, right, wrong }: Slip): { readonly file: string; readonly source: string } {
  const [folder = ''] = within.split('/');
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((file) => join(folder, file));
  const pattern = patternOf(right);
  const places = files
    .filter((file) => file.startsWith(within) && file.endsWith('.ts'))
    .flatMap(
      (file) =>
        readFileSync(file, 'utf8')
          .match(pattern)
          ?.map(() => file) ?? [],
    );
  const [file] = places;
  if (file === undefined || places.length > 1)
    throw new Error(`${within} must contain this text once, but has it ${places.length} times: ${right}`);
  return { file, source: readFileSync(file, 'utf8').replace(pattern, () => wrong) };
}

/** `build` is a folder like dist/. Returns the module that it has replaced, as a path in that folder. */
export async function plant(slip: Slip, build: string): Promise<string> {
  const { file, source } = withSlip(slip);
  // It is slow to load, and only a slip needs it.
  const { transformWithOxc } = await import('vite');
  const { code } = await transformWithOxc(source, file);
  const module = file.replace(/ts$/, 'js');
  writeFileSync(join(build, module), code);
  return module;
}

const copies = new Map<Slip, Quorate>();

export async function clientWith(slip: Slip): Promise<Quorate> {
  const quorate = copies.get(slip) ?? (await importWith<Quorate>(slip, 'client/index.js'));
  copies.set(slip, quorate);
  return quorate;
}

/** Imports a module from a copy of the build that has the slip. */
export async function importWith<Module>(slip: Slip, module: string): Promise<Module> {
  // Inside the checkout, so that the copy finds the packages.
  mkdirSync('.cache', { recursive: true });
  const copy = mkdtempSync(resolve('.cache', 'slip-'));
  try {
    for (const folder of COPIED) cpSync(join('dist', folder), join(copy, folder), { recursive: true });
    for (const folder of SHARED) symlinkSync(resolve('dist', folder), join(copy, folder));
    await plant(slip, copy);
    return (await import(pathToFileURL(join(copy, module)).href)) as Module;
  } finally {
    rmSync(copy, { recursive: true });
  }
}
