/** test/simulation/broken-variants.md: every broken variant, what caught it, and how many seeds that took. */
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { allVariants, faultsOf, isListed, type Variant } from './all-variants.js';
import { type Catch, hunt } from './hunt.js';

export const path = 'test/simulation/broken-variants.md';

/** Hunts the variants whose name holds `part`, and prints the table, or writes it. Gives the exit code. */
export async function huntAll(write: boolean, part: string): Promise<number> {
  const catches: Catch[] = [];
  for (const variant of allVariants.filter(({ level, name }) => `${level}: ${name}`.includes(part))) {
    const began_ms = performance.now();
    const one = await hunt(variant);
    catches.push(one);
    const took = `${((performance.now() - began_ms) / 1000).toFixed(1)} s`;
    console.log(`seed ${one.seed}  ${took}  ${variant.name}: ${one.miss ?? checkOf(variant)}`);
  }
  if (write) await writeFile(path, tableOf(catches));
  return catches.every((one) => one.miss === null) ? 0 : 1;
}

const checkOf = ({ check }: Variant): string =>
  typeof check === 'string' ? check : `the product stops itself: ${check.source.replace('^', '').replace('.*', '…')}`;

/** A row begins so, whichever seed caught it. */
export const beginningOf = (variant: Variant): string =>
  `| ${variant.name} | ${variant.level} | ${variant.breaks} | ${checkOf(variant)} |`;

const recordedRow = (variant: Variant): string | undefined =>
  readFileSync(path, 'utf8')
    .split('\n')
    .find((line) => line.startsWith(beginningOf(variant)));

/** The seed that caught the variant when the table was written; 1 if the table does not list it. */
export function recordedSeed(variant: Variant): number {
  return Number(recordedRow(variant)?.match(/(\d+) \|$/)?.[1] ?? 1);
}

/** A variant that was not hunted keeps its row. */
function tableOf(catches: readonly Catch[]): string {
  const head = ['| variant | level | what it does | caught by | faults | seed |', '|---|---|---|---|---|---|'];
  const rowsOf = (listed: boolean): readonly string[] =>
    allVariants
      .filter((variant) => isListed(variant) === listed)
      .flatMap((variant) => {
        const one = catches.find((each) => each.variant === variant);
        if (one === undefined) return recordedRow(variant) ?? [];
        return `${beginningOf(variant)} ${faultsOf(variant)} | ${one.miss === null ? one.seed : '**not caught**'} |`;
      });
  return [
    '# Broken variants',
    '',
    'A broken variant is the product with one part replaced by a faulty one, in tests only. Each must be caught,',
    'which shows that the simulation can find that kind of bug.',
    '',
    '- **level**: bare Raft machines, a cluster of whole nodes, the client over a store, or whole programs.',
    '- **caught by**: the check, or the error of the product, that the variant names. No other failure counts.',
    '- **faults**: a fixed set, a set drawn from the seed (swarm), or a script that the real product passes.',
    '- **seed**: the first seed, counting from 1, that catches the variant.',
    '',
    '`npm run simulate -- --variants --write` writes this file. The tests in `test/simulation/variants/` try the',
    'seed given here first, then the others. They fail if a variant is not caught or is missing here.',
    'With `--only TEXT`, only the rows with TEXT in their name are written anew.',
    '',
    '## Ways of losing data that were found in the design',
    '',
    ...head,
    ...rowsOf(true),
    '',
    '## Others',
    '',
    ...head,
    ...rowsOf(false),
    '',
  ].join('\n');
}
