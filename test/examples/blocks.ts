/** The fenced blocks of a Markdown document that are in one language. */
export function blocks(document: string, language: string): readonly string[] {
  return [...document.matchAll(/^```(\w+)\n([^]*?)^```$/gm)].flatMap(([, name, text = '']) =>
    name === language ? [text] : [],
  );
}
