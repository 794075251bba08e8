/**
 * Makes the lessons of the guide, docs/raft-step-by-step.md, and of their scripts. A lesson is a section of the guide
 * that links to `?lesson=NAME`. Its script is scripts/NAME.txt, whose comments are the headings of the section's parts.
 */
import { type Block, parse } from '../player/scenario.js';

export interface Part {
  /** Empty for the text that opens the lesson. */
  readonly heading: string;
  readonly markdown: string;
}

export interface Lesson {
  readonly name: string;
  readonly title: string;
  readonly parts: readonly Part[];
}

const playLink = /^\[.*\]\(playground\.md\?lesson=([\w-]+)\)\.$/m;

export function lessonsOf(guide: string): readonly Lesson[] {
  return guide.split(/^## /m).flatMap((section) => {
    const name = playLink.exec(section)?.[1];
    if (name === undefined) return [];
    const [opening, ...parts] = section.replace(playLink, '').split(/^### /m).map(partOf);
    if (opening === undefined) return [];
    return [{ name, title: opening.heading.replace(/^\d+\. /, ''), parts: [{ ...opening, heading: '' }, ...parts] }];
  });
}

function partOf(text: string): Part {
  const [heading = '', ...lines] = text.split('\n');
  return { heading, markdown: lines.join('\n').trim() };
}

/** A lesson's script is a scenario with one more command: `again 5` plays the first five blocks again, as one step. */
export function parseLessonScript(text: string): readonly Block[] {
  const blocks = parse(text);
  const expanded = (command: string): string => {
    if (!command.startsWith('again ')) return command;
    const repeated = blocks.slice(0, Number(command.split(' ')[1]));
    return repeated.flatMap(({ commands }) => commands).join('; ');
  };
  return blocks.map((block) => ({ ...block, commands: block.commands.map(expanded) }));
}
