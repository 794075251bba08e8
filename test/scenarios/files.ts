/** The scenario scripts, which stay in the source tree. A name is a path below test/scenarios/. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from '../../playground/player/scenario.js';

export const scenarioPath = (name: string): string => join(process.cwd(), 'test', 'scenarios', name);

export const scenarioNames = (): readonly string[] =>
  readdirSync(scenarioPath(''), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.txt'))
    .sort();

export const readScenario = (name: string) => parse(readFileSync(scenarioPath(name), 'utf8'));
