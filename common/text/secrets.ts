/** Takes secrets out of an error, which may quote a value that was meant for another flag, or lacks its quotes. */

/** In each pattern, the first group is kept, and the rest is a secret. */
const SECRETS = [
  // The credentials of a URL, also if the host after them is missing.
  /(\w:\/\/)\S*(?=@)/g,
  /(\w:\/\/[\w.~%-]+:)(?!\d+(?!\w)|port\b)[^\s"',;]+/gi,
  /(-user=[^\s"':]+:)[^\s"']+/g,
  /((?:password|token)[=:])[^\s"']+/g,
  // YAML adds an indented line without a colon to the value above it.
  /(\w-(?:password|token) )[^\s"]+(?=")/g,
];

export const redacted = (text: string): string => SECRETS.reduce((rest, secret) => rest.replace(secret, '$1***'), text);

/** An unknown flag without its value. Other programs take a login directly after `-u` or `-p`. */
export const flagIn = (word: string): string => word.replace(/^(-[pu])(?![a-z]*-).+|[=:\s].*/s, '$1');
