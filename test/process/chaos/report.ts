/** What a chaos run prints and keeps. */
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { counted, grouped } from '../../../common/text/amounts.js';
import { momentText } from '../../../common/text/moments.js';
import type { Breach } from './checks/all.js';
import { hasWaitedInVain } from './patience.js';
import type { RoundRecord, Struck } from './record.js';

const DETAILS_SHOWN = 5;
const artefacts = fileURLToPath(new URL('../../../../test-artefacts/', import.meta.url));

export interface Failure {
  readonly seed: number;
  readonly breaches: readonly Breach[];
  /** Of the round that failed. */
  readonly record: RoundRecord;
  /** It has the logs and the data of all processes, the record, and the run's own log. */
  readonly directory: string;
}

export function roundText({ first, last, keys, watches }: RoundRecord): string {
  const cancelled = watches.filter(({ error }) => error !== '');
  return [
    counted(last.revision - first.revision, 'revision'),
    `${counted(keys.history.length, 'call')} of which ${grouped(keys.failures.length)} failed`,
    `${counted(cancelled.length, 'watcher')} cancelled`,
  ].join(', ');
}

export function errorLines(error: unknown): string[] {
  if (!(error instanceof Error)) return [String(error)];
  // A wait that has run out says what is stuck, and its stack adds nothing.
  const text = hasWaitedInVain(error) ? error.message : (error.stack ?? error.message);
  return [text, ...(error.cause === undefined ? [] : errorLines(error.cause))];
}

export function failureText({ seed, breaches, record, directory }: Failure): string {
  const breachLines = ({ promise, details }: Breach): string[] => [
    `BROKEN: ${promise}`,
    ...details.slice(0, DETAILS_SHOWN).map((detail) => `  ${detail.replaceAll('\n', '\n    ')}`),
    ...(details.length > DETAILS_SHOWN ? [`  and ${grouped(details.length - DETAILS_SHOWN)} more`] : []),
  ];
  return [
    `Seed ${seed} has failed.`,
    ...breaches.flatMap(breachLines),
    'The faults of that round:',
    ...record.faults.map((fault) => `  ${faultText(fault)}`),
    `The logs, the data and the record are in ${directory}`,
  ].join('\n');
}

function faultText({ name, began_ms, ended_ms, firstRevision, lastRevision }: Struck): string {
  const end = ended_ms === Infinity ? 'not healed' : `to ${momentText(ended_ms)} (revision ${lastRevision})`;
  return `${name}: from ${momentText(began_ms)} (revision ${firstRevision}), ${end}`;
}

export function newFailureDirectory(seed: number): string {
  mkdirSync(artefacts, { recursive: true });
  return mkdtempSync(join(artefacts, `chaos-${seed}-`));
}

export function keepFailure(failure: Failure, lines: readonly string[]): void {
  writeFileSync(join(failure.directory, 'run.output'), [...lines, failureText(failure), ''].join('\n'));
  writeFileSync(join(failure.directory, 'record.json'), JSON.stringify(failure.record));
}
