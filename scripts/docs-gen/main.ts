/** `npm run draw`: regenerates the charts, flags, limits, metrics, requests and excerpts in the documents. */
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { asyncApi } from './asyncapi/document.js';
import { drawCharts } from './charts.js';
import { withExcerpts } from './excerpts.js';
import { flagTable } from './flag-table.js';
import { limitTable } from './limits-table.js';
import { metricTable } from './metrics-table.js';
import { drawInsideRoles, drawRoles, raftTransitions } from './raft-chart.js';
import { requestTables } from './request-tables.js';
import { variableNames } from './variable-names.js';

interface Drawing {
  /** Without a mark, the drawing is the whole file. */
  readonly mark?: string;
  readonly documents: readonly string[];
  readonly draw: () => string;
}

const drawings: readonly Drawing[] = [
  { mark: 'raft chart', documents: ['docs/architecture.md'], draw: drawRoles },
  { mark: 'inside the roles', documents: ['machines/raft/README.md'], draw: drawInsideRoles },
  { mark: 'raft transitions', documents: ['machines/raft/README.md'], draw: raftTransitions },
  { mark: 'machines', documents: ['machines/statecharts.md'], draw: drawCharts },
  { mark: 'flags', documents: ['docs/reference/flags.md'], draw: flagTable },
  { mark: 'metrics', documents: ['docs/reference/metrics.md'], draw: metricTable },
  { mark: 'limits', documents: ['docs/reference/limits.md'], draw: limitTable },
  ...Object.entries(requestTables).map(([mark, draw]) => ({ mark, documents: ['docs/reference/requests.md'], draw })),
  { documents: ['docs/reference/asyncapi.json'], draw: asyncApi },
  { documents: ['server/config/variable-names.ts'], draw: variableNames },
];

/** Every document with a generated part, with its current and its expected text. */
export function drawDocuments(): readonly {
  readonly document: string;
  readonly is: string;
  readonly shouldBe: string;
}[] {
  const lessons = ['docs/raft-step-by-step.md', 'docs/actors-step-by-step.md'];
  const documents = [...new Set(drawings.flatMap((drawing) => drawing.documents)), ...lessons];
  return documents.map((document) => {
    const is = readFileSync(pathOf(document), 'utf8');
    const own = drawings.filter((drawing) => drawing.documents.includes(document));
    return {
      document,
      is,
      shouldBe: own.reduce((text, drawing) => withDrawing(text, drawing, document), withExcerpts(is)),
    };
  });
}

function withDrawing(text: string, { mark, draw }: Drawing, document: string): string {
  if (mark === undefined) return draw();
  const begin = `<!-- ${mark}: drawn by npm run draw -->`;
  const end = `<!-- end of ${mark} -->`;
  const from = text.indexOf(begin);
  const to = text.indexOf(end);
  if (from < 0 || to < from) throw new Error(`${document}: the marks ${begin} and ${end} are missing`);
  return `${text.slice(0, from + begin.length)}\n\n${draw()}\n\n${text.slice(to)}`;
}

const pathOf = (document: string): string => fileURLToPath(new URL(`../../../${document}`, import.meta.url));

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  for (const { document, shouldBe } of drawDocuments()) writeFileSync(pathOf(document), shouldBe);
}
