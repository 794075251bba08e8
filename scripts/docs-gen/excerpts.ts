/**
 * Copies Raft's code and the output of its scenarios into a document. A mark names a file of machines/raft/ and its
 * functions or transitions, or a file of test/scenarios/ and the numbers of its blocks:
 *
 *   <!-- excerpt: election.ts hasVoteFor mayVote --> <!-- end -->
 *   <!-- excerpt: election/campaign.txt 1 2 --> <!-- end -->
 */
import { readFileSync } from 'node:fs';

const read = (path: string): string => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');

export function withExcerpts(text: string): string {
  return text.replace(/<!-- excerpt: (.+?) -->[^]*?(<!--.*?-->|$)/g, (_, mark: string, end: string) => {
    if (end !== '<!-- end -->') throw new Error(`the excerpt "${mark}" must close with <!-- end -->`);
    const [file = '', ...parts] = mark.split(' ');
    const lines = file.endsWith('.txt')
      ? ['```text', ...parts.map((block) => output(`test/scenarios/${file}`, Number(block)))]
      : ['```ts', `// ${file}`, parts.map((name) => declaration(`machines/raft/${file}`, name)).join('\n\n')];
    return [`<!-- excerpt: ${mark} -->`, '', ...lines, '```', '', end].join('\n');
  });
}

/** A function or a list of transitions, without its comment. The code is formatted, so indentation shows the end. */
export function declaration(path: string, name: string): string {
  const first = `^(?:(?:export )?(?:const|function) ${name}\\b|( +)${name}: \\[).*`;
  const [found, ...others] = read(path).matchAll(new RegExp(`${first}(?:\\n+\\1[ )}\\]].*)*`, 'gm'));
  if (found === undefined || others.length > 0) throw new Error(`${path} must declare ${name} exactly once`);
  return found[0].replace(new RegExp(`^${found[1] ?? 'export '}`, 'gm'), '');
}

/** The recorded output of a scenario's block, counted from 1. */
function output(path: string, block: number): string {
  const found = read(path).split('\n\n')[block - 1]?.split('\n----\n')[1];
  if (found === undefined) throw new Error(`${path} has no output in block ${block}`);
  return found.trimEnd();
}
