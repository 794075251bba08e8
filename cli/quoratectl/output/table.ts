/** `-w table`: ASCII tables as etcdctl draws them, with centred titles and right-aligned values. */
import Table from 'cli-table3';
import { wrapped } from '../../../server/config/help-page.js';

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
  table.push(...rows.map((row) => row.map((text) => wrapped(text, cellWidth))));
  return table.toString();
}
