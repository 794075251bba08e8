/** Shows the Markdown of a lesson: paragraphs with bold text, code and links, and excerpts of the code. */
import { type ReactNode, useId } from 'react';
import { addressWith } from './host.js';

const excerpt = /<!-- excerpt: (\S+) (.+?) -->\s*```\w*\n([^]*?)```\s*<!-- end -->/g;
const markup = /(\*\*.+?\*\*|`.+?`|\[.+?\]\(.+?\))/;

export function Markdown({ text }: { readonly text: string }) {
  const paragraphs = text.replace(excerpt, '').trim().split(/\n\n+/);
  const isExercise = (paragraph: string) => paragraph.startsWith('**Try it:**');
  return (
    <>
      {paragraphs.map((paragraph) => (
        <p key={paragraph} className={isExercise(paragraph) ? 'exercise' : undefined}>
          {paragraph.split(markup).map(inline)}
        </p>
      ))}
      {[...text.matchAll(excerpt)].map(([, file = '', names = '', code = '']) => (
        <Excerpt key={names} file={file} code={code} />
      ))}
    </>
  );
}

function inline(text: string, key: number): ReactNode {
  if (text.startsWith('**')) return <b key={key}>{text.slice(2, -2)}</b>;
  if (text.startsWith('`')) return <code key={key}>{text.slice(1, -1)}</code>;
  const [, label, query] = /^\[(.+)\]\(playground\.md(.*)\)$/.exec(text) ?? [];
  if (query === undefined) return text;
  return (
    <a key={key} href={addressWith(query)} target="_top">
      {label}
    </a>
  );
}

/** The code is wider than the text's column, so it opens above the page. */
function Excerpt({ file, code }: { readonly file: string; readonly code: string }) {
  const id = useId();
  return (
    <>
      <button className="quiet-button" popoverTarget={id}>
        Show the code that runs: <code>{file}</code>
      </button>
      <pre id={id} className="excerpt code" popover="auto" tabIndex={0}>
        {code}
      </pre>
    </>
  );
}
