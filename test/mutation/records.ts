/** Reads equivalent.txt, and compares it with the mutants that survived. */

/** The names of the recorded mutants. Each paragraph has its reason in lines that begin with `#`, then the names. */
export function parseRecords(text: string): ReadonlySet<string> {
  const names = text.split(/\n\n+/).flatMap((paragraph) => {
    const lines = paragraph.split('\n').filter((line) => line !== '');
    if (lines[0]?.startsWith('#') === false) throw new Error(`this record has no reason above it: ${lines[0]}`);
    return lines.filter((line) => !line.startsWith('#'));
  });
  return new Set(names);
}

/** `results` has the catcher of each mutant that ran, or null. `existing` also has the mutants that did not run. */
export function problemsOf(
  records: ReadonlySet<string>,
  results: ReadonlyMap<string, string | null>,
  existing: ReadonlyMap<string, string>,
): readonly string[] {
  const problems: string[] = [];
  for (const [name, catcher] of results) {
    const place = existing.get(name);
    if (catcher === null && !records.has(name)) problems.push(`No test catches this mutant of ${place}:\n${name}`);
    if (catcher !== null && records.has(name)) problems.push(`Remove this record, since "${catcher}" fails:\n${name}`);
  }
  for (const name of records) if (!existing.has(name)) problems.push(`This record matches no mutant:\n${name}`);
  return problems;
}
