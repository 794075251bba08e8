/** Small parts that the key browser's panels share. */
import { useState } from 'react';
import { counted } from '../../../common/text/amounts.js';
import type { ShownDifference } from '../../keys/protocol.js';
import { type Reading, useRead } from './live.js';

/** Characters that are invisible or reorder the text around them, except tabs, line feeds and joiners. */
const invisible = /((?:(?![\t\n]|\u200c|\u200d)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}])+)/u;

function signOf(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  if (character === '\r') return '‹CR›';
  return code === 0xfeff ? '‹BOM›' : `‹U+${code.toString(16).toUpperCase().padStart(4, '0')}›`;
}

/** Stored text, with a sign for each invisible character. */
export const Visible = ({ text }: { readonly text: string }) =>
  text.split(invisible).map((part, at) =>
    at % 2 === 0 ? (
      part
    ) : (
      <span key={at} className="sign">
        {[...part].map(signOf).join('')}
      </span>
    ),
  );

export const Problem = ({ text }: { readonly text: string | undefined }) =>
  text ? (
    <p className="problem" role="alert">
      {text}
    </p>
  ) : null;

interface ChoiceProps<Name extends string> {
  readonly label: string;
  readonly options: Readonly<Record<Name, string>>;
  readonly chosen: string;
  readonly choose: (name: NoInfer<Name>) => void;
  readonly isPossible?: (name: Name) => boolean;
}

export function Choice<Name extends string>({ label, options, chosen, choose, isPossible }: ChoiceProps<Name>) {
  return (
    <span className="tabs" role="group" aria-label={label}>
      {(Object.keys(options) as Name[]).map((name) => (
        <button
          key={name}
          type="button"
          className="small"
          aria-pressed={name === chosen}
          disabled={isPossible?.(name) === false}
          onClick={() => choose(name)}
        >
          {options[name]}
        </button>
      ))}
    </span>
  );
}

/** Renders nothing if the browser gives the page no access to the clipboard. */
export function CopyButton({ label, text }: { readonly label: string; readonly text: string }) {
  const [outcome, setOutcome] = useState('');
  const copy = (): void =>
    void navigator.clipboard.writeText(text).then(
      () => setOutcome('Copied'),
      () => setOutcome('Copy failed'),
    );
  return (
    isSecureContext && (
      <button type="button" className="small" aria-live="polite" onClick={copy} onBlur={() => setOutcome('')}>
        {outcome || label}
      </button>
    )
  );
}

export function Difference({ path, from, to }: { readonly path: string; readonly from: number; readonly to: number }) {
  return <DiffLines {...useRead('diff', { key: path, from, to }, 0)} />;
}

export function DiffLines({ result, failure }: Reading<ShownDifference>) {
  if (failure !== undefined) return <Problem text={`Cannot show the diff: ${failure.error}`} />;
  if (result === undefined) return <p className="hint">comparing …</p>;
  return (
    <div className="stored code diff" role="group" aria-label="Difference" tabIndex={0}>
      {result.lines.map(({ type, text }, at) => (
        <div key={at} data-line={type}>
          <Visible text={text} />
        </div>
      ))}
      {result.omitted > 0 && (
        <div data-line="heading">… {counted(result.omitted, 'more line')}; run quoratectl diff to see everything.</div>
      )}
    </div>
  );
}
