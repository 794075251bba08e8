/** Creates the directory of `--data-dir` if it is missing, and checks that it is writable. */
import { accessSync, constants, mkdirSync } from 'node:fs';
import { resolve } from 'node:path';
import { nameInFile } from '../../store/member-file-name.js';
import { ConfigError } from './config.js';
import { errorText } from '../error-text.js';

export function prepareDirectory(given: string): string {
  const directory = resolve(given);
  try {
    mkdirSync(directory, { recursive: true });
    accessSync(directory, constants.R_OK | constants.W_OK | constants.X_OK);
  } catch (error) {
    throw new ConfigError(`--data-dir: ${JSON.stringify(given)} is not a directory to write in: ${errorText(error)}`);
  }
  return directory;
}

export const defaultDirectory = (member: string): string => `${nameInFile(member)}.quorate`;
