/** `-w table`: ASCII tables as etcdctl draws them, with centred titles and right-aligned values. */
import Table from 'cli-table3';

export interface Rows {
  readonly titles: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/** etcdctl breaks longer texts between words. */
const cellWidth = 30;

const corner = '+';
const lines = { top: '-', bottom: '-', mid: '-', left: '|', right: '|', middle: '|' };
const corners = {
  'top-mid': corner,
  'top-left': corner,
  'top-right': corner,
  'bottom-mid': corner,
  'bottom-left': corner,
  'bottom-right': corner,
  'left-mid': corner,
  'mid-mid': corner,
  'right-mid': corner,
};

export function drawTable({ titles, rows }: Rows): string {
  const table = new Table({
    chars: { ...lines, ...corners },
    style: { head: [], border: [], compact: true },
    head: titles.map((content) => ({ content, hAlign: 'center' })) as unknown as string[],
    colAligns: titles.map(() => 'right'),
  });
  table.push(...rows.map((row) => row.map(breakText)));
  return table.toString();
}

function breakText(text: string): string {
  const broken: string[] = [];
  for (const word of text.split(' ')) {
    const line = broken.at(-1);
    if (line !== undefined && line.length + 1 + word.length <= cellWidth) broken[broken.length - 1] = `${line} ${word}`;
    else broken.push(word);
  }
  return broken.join('\n');
}
