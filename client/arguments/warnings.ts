/** Tells a program's author of a likely mistake, once. A wrong result is mended or refused instead. */

/** Topics can hold a program's texts, so their number is limited. */
const WARNINGS_MAX = 100;

const warned = new Set<string | object>();

export function warnOnce(topic: string | object, text: string): void {
  if (warned.has(topic) || warned.size >= WARNINGS_MAX) return;
  warned.add(topic);
  const { process } = globalThis as { process?: { emitWarning?(text: string, type: string): void } };
  if (process?.emitWarning === undefined) console.warn(`quorate: ${text}`);
  else process.emitWarning(`quorate: ${text}`, 'QuorateWarning');
}
