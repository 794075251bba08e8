/** The lesson menu, the lesson's text as rendered Markdown, and the button that leads to the next part. */
import { type ReactNode, useEffect, useId, useRef } from 'react';
import { lastScriptedStep, type ScriptName } from '../course/address.js';
import type { Lesson } from '../course/lessons.js';
import { Playthrough } from '../player/session.js';
import { blocksOf, freePlay, isFreePlay, lessonOf, lessons, scenarios } from './catalog.js';
import { addressWith } from './host.js';
import type { Player } from './use-player.js';

interface Props {
  readonly player: Player;
}

export function LessonMenu({ player: { script, load } }: Props) {
  return (
    <nav className="lessons" aria-label="Lessons">
      {lessons.map((lesson, i) => (
        <button
          key={lesson.name}
          title={lesson.title}
          aria-current={lesson === lessonOf(script)}
          onClick={() => load({ kind: 'lesson', name: lesson.name })}
        >
          <span className="number">{i + 1}</span> <span className="lesson-title">{lesson.title}</span>
        </button>
      ))}
      <button aria-current={isFreePlay(script)} onClick={() => load(freePlay)}>
        Free play
      </button>
      <select
        aria-label="More scenarios"
        value=""
        onChange={({ target }) => load({ kind: 'scenario', name: target.value })}
      >
        <option value="" hidden>
          More scenarios
        </option>
        {[...scenarios.keys()].map((name) => (
          <option key={name}>{name}</option>
        ))}
      </select>
    </nav>
  );
}

/** The narration of the current part of the script, or of the part where the reader left the script. */
const narrationOf = ({ session, at }: Player): string =>
  session.steps[Math.min(at, lastScriptedStep(session))]?.move.narration ?? '';

export function LessonText({ player }: Props) {
  const { script, session, isOwn, load } = player;
  const lesson = lessonOf(script);
  const narration = narrationOf(player);
  const column = useRef<HTMLElement>(null);
  useEffect(() => {
    const part = column.current?.querySelector<HTMLElement>('[aria-current="step"]');
    const overflow = (part?.offsetTop ?? 0) + (part?.offsetHeight ?? 0) - (column.current?.clientHeight ?? 0);
    column.current?.scrollTo({ top: Math.min(overflow + 48, part?.offsetTop ?? 0) });
  }, [script, narration]);
  return (
    <section className="lesson" aria-label="Lesson" ref={column}>
      <h1>{lesson?.title ?? (isFreePlay(script) ? 'Free play' : script.name.replace('/', ':\n'))}</h1>
      {lesson === undefined ? <p className="narration">{narration}</p> : <Parts lesson={lesson} player={player} />}
      {isFreePlay(script) && (
        <p className="buttons">
          <button onClick={() => load({ kind: 'scenario', name: 'new/three-members' })}>Three members</button>
          <button onClick={() => load(freePlay)}>Five members</button>
        </p>
      )}
      {isOwn && !isFreePlay(script) && (
        <p className="own">
          You control the cluster now.{' '}
          <button onClick={() => load(script, lastScriptedStep(session))}>Back to the {script.kind}</button>
        </p>
      )}
    </section>
  );
}

function Parts({ lesson, player }: Props & { readonly lesson: Lesson }) {
  const { script, load } = player;
  const current = narrationOf(player);
  // Uses a new playthrough, because the reader's moves may have replaced the later parts of this session.
  const open = (heading: string) => {
    const { steps } = new Playthrough(blocksOf(script));
    load(
      script,
      steps.findIndex(({ move }) => move.narration === heading),
    );
  };
  return (
    <ol className="parts">
      {lesson.parts.map(({ heading, markdown }) => (
        <li key={heading} aria-current={heading === current ? 'step' : undefined}>
          <h2>
            <button onClick={() => open(heading)}>{heading === '' ? 'The setting' : heading}</button>
          </h2>
          {heading === current && <Markdown text={markdown} />}
        </li>
      ))}
    </ol>
  );
}

function scriptAfter(lesson: Lesson): { readonly script: ScriptName; readonly label: string } {
  const next = lessons[lessons.indexOf(lesson) + 1];
  if (next === undefined) return { script: freePlay, label: 'On to free play' };
  return { script: { kind: 'lesson', name: next.name }, label: `Next lesson: ${next.title}` };
}

/** The label and the action of the "next" button. */
export function nextAction(player: Player): { readonly label: string; readonly run: () => void } {
  const { script, session, step, at, isPlaying } = player;
  const lesson = lessonOf(script);
  const next = session.steps[at + 1]?.move.narration ?? null;
  if (next === null && lesson !== undefined && !player.isOwn && at === session.steps.length - 1) {
    const after = scriptAfter(lesson);
    return { label: after.label, run: () => player.load(after.script) };
  }
  if (next === null)
    return { label: isPlaying ? 'Hold the cluster' : 'Let the cluster run', run: player.togglePlaying };
  const partEnd = session.steps.findIndex((_, i) => i > at && session.steps[i + 1]?.move.narration !== next);
  if (next === step.move.narration && isPlaying) return { label: 'Skip ahead', run: () => player.goTo(partEnd) };
  const run = () => player.forward(partEnd);
  if (next === step.move.narration) return { label: 'Continue', run };
  return { label: lesson === undefined ? 'Next part' : `Next: ${next}`, run };
}

export function NextButton({ player }: Props) {
  const { label, run } = nextAction(player);
  return (
    <button className="next strong" title="Key: N" onClick={run}>
      {label}
    </button>
  );
}

const excerpt = /<!-- excerpt: (\S+) (.+?) -->\s*```\w*\n([^]*?)```\s*<!-- end -->/g;
const markup = /(\*\*.+?\*\*|`.+?`|\[.+?\]\(.+?\))/;

/** Shows the Markdown of a lesson: paragraphs with bold text, code and links, and excerpts of the code. */
function Markdown({ text }: { readonly text: string }) {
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

/** The code is wider than the text's column, so it opens in a popover. */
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
