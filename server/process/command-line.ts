/** Keeps passwords and tokens out of the command line, which every user of the machine can read with `ps`. */
import { readFileSync, writeFileSync } from 'node:fs';
import { mayBeSecret } from '../../transport/nats/credentials/given-content.js';

const HIDDEN = '***';
const SECRET_FLAG = /(password|-token)$/;
/** These flags take a path, or the file's content. */
const FILE_FLAG = /-(nkey|creds|key)$/;

/** `flag` is the word before the value, if that is a flag. */
function shownValue(value: string, flag: string, isLogin: boolean): string {
  if (SECRET_FLAG.test(flag) || (FILE_FLAG.test(flag) && mayBeSecret(value))) return HIDDEN;
  if (isLogin || flag.endsWith('-user')) return value.replace(/:.*/s, `:${HIDDEN}`);
  // The credentials of a URL may hold any character, and its scheme may be missing.
  return value.replace(/^(\w+:\/\/)?.*@/s, `$1${HIDDEN}@`);
}

/** The words of any of our programs, with `***` for each secret. */
export function shownWords(words: readonly string[]): readonly string[] {
  // `quoratectl user add NAME:PASSWORD`, whose words may be abbreviated.
  const user = words.findIndex((word) => /^use?r?$/.test(word));
  return words.map((word, at) => {
    const before = /^-[\w-]+$/.exec(words[at - 1] ?? '')?.[0] ?? '';
    const [, flag, value] = /^(-[\w-]+)=(.*)$/s.exec(word) ?? [];
    if (flag === undefined || value === undefined || SECRET_FLAG.test(before))
      return shownValue(word, before, user >= 0 && at > user);
    return `${flag}=${shownValue(value, flag, false)}`;
  });
}

/** Leaves a command line without secrets as it is. */
export function hideSecretArguments(): void {
  const [, script = '', ...words] = process.argv;
  const shown = shownWords(words);
  if (shown.some((word, at) => word !== words[at])) setCommandLine([process.argv0, script, ...shown]);
}

/** Node.js also takes the name of the process from the title, so this restores it, or sets it to `name`. */
export function setCommandLine(words: readonly string[], name = processName()): void {
  process.title = words.join(' ');
  try {
    writeFileSync(NAME_FILE, name);
  } catch {
    // Only Linux has a name apart from the title.
  }
}

const NAME_FILE = '/proc/self/comm';

function processName(): string {
  try {
    return readFileSync(NAME_FILE, 'utf8').trim();
  } catch {
    return '';
  }
}
