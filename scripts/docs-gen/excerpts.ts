/**
 * Copies code and the output of Raft's scenarios into a document. A mark names a file and its functions, methods,
 * states or transitions, or a file of test/scenarios/ and the numbers of its blocks. A bare name is in machines/raft/.
 *
 *   <!-- excerpt: election.ts hasVoteFor mayVote --> <!-- end -->
 *   <!-- excerpt: actors/log/log.ts handle --> <!-- end -->
 *   <!-- excerpt: election/campaign.txt 1 2 --> <!-- end -->
 */
import { readFileSync } from 'node:fs';

const read = (path: string): string => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');

export function withExcerpts(text: string): string {
  return text.replace(/<!-- excerpt: (.+?) -->[^]*?(<!--.*?-->|$)/g, (_, mark: string, end: string) => {
    if (end !== '<!-- end -->') throw new Error(`the excerpt "${mark}" must close with <!-- end -->`);
    const [file = '', ...parts] = mark.split(' ');
    const path = /^(actors|machines)\//.test(file) ? file : `machines/raft/${file}`;
    const lines = file.endsWith('.txt')
      ? ['```text', ...parts.map((block) => output(`test/scenarios/${file}`, Number(block)))]
      : ['```ts', `// ${file}`, parts.map((name) => declaration(path, name)).join('\n\n')];
    return [`<!-- excerpt: ${mark} -->`, '', ...lines, '```', '', end].join('\n');
  });
}

/** A function, a method, a state or a list of transitions, without its comment. Its indentation shows where it ends. */
export function declaration(path: string, name: string): string {
  const indented = `${name}: [[{]|${name}\\(.*\\{$|const ${name} = \\(`;
  const first = `^(?:(?:export )?(?:const|function) ${name}\\b|( +)(?:${indented})).*`;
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
