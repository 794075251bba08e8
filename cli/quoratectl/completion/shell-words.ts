/** Words of a command line as shells read and write them, up to the cursor: for completion. */

export interface TypedLine {
  /** Whole words, the program's name first, without their quotes. */
  readonly words: readonly string[];
  /** The word at the cursor, as far as it is typed. */
  readonly current: string;
  /** How much of `current` the shell leaves as it is: it replaces what comes after. */
  readonly kept: number;
  /** The quote that is open at the cursor. */
  readonly quote: Quote;
  /** The word at the cursor is a file that `<` or `>` names. */
  readonly isRedirected: boolean;
}

type Quote = '' | '"' | "'";

/** The characters that a backslash escapes; before others it is literal. fish has escapes in single quotes too. */
const escapable = { '': /[^]/, '"': /["$`\\]/, "'": /(?!)/ } as const;
const escapableInFish = { ...escapable, "'": /['\\]/ } as const;

/** `breaks` are the characters at which bash begins anew inside a word (COMP_WORDBREAKS). */
export function readTypedLine(line: string, breaks: string, isFish = false): TypedLine {
  const words: string[] = [];
  let current = '';
  let isWord = false;
  let quote: Quote = '';
  // Positions in `current`: after the last of the `breaks`, and where the last quote was opened.
  let broken = 0;
  let opened = 0;
  let isRedirected = false;
  const end = (): void => {
    if (isWord && !isRedirected) words.push(current);
    if (isWord) isRedirected = false;
    current = '';
    isWord = false;
    broken = 0;
  };
  const characters = [...line];
  const escapes = isFish ? escapableInFish : escapable;
  for (let at = 0; at < characters.length; at++) {
    const character = characters[at] ?? '';
    const next = characters[at + 1];
    if (character === quote) quote = '';
    else if (quote === '' && (character === '"' || character === "'")) {
      quote = character;
      opened = current.length;
      isWord = true;
    } else if (quote === '' && /\s/.test(character)) end();
    else if (quote === '' && /[<>]/.test(character)) {
      end();
      isRedirected = true;
    } else if (character === '\\' && escapes[quote].test(next ?? ' ')) {
      current += next ?? '';
      isWord = true;
      at++;
    } else {
      current += character;
      isWord = true;
      if (quote === '' && breaks.includes(character)) broken = current.length;
    }
  }
  return { words, current, kept: quote === '' ? broken : opened, quote, isRedirected };
}

/** Quotes a word for insertion after the kept part, inside the open quote. */
export function writeShellWord(text: string, quote: Quote): string {
  if (quote === "'") return text.replaceAll("'", "'\\''");
  // Inside double quotes, history expansion of ! cannot be escaped.
  if (quote === '"') return text.replace(/["$`\\]/g, '\\$&').replaceAll('!', '"\\!"');
  return text.replace(/[\s!"#$&'()*;<>?[\\\]^`{|}~]/g, '\\$&');
}
