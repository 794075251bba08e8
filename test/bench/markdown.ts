/** Tables and figures in Markdown. */

/** The first `words` columns hold words, the others figures. */
export function table(head: readonly string[], words: number, rows: readonly (readonly string[])[]): string {
  const rule = head.map((_, column) => (column < words ? '---' : '---:'));
  return [head, rule, ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

/** As many digits as mean something. */
export function inShort(figure: number): string {
  return figure < 10 ? figure.toFixed(2) : Math.round(figure).toLocaleString('en');
}
