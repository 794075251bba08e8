/** The text area of a draft. The clipboard gives and gets the real text, whose line ends a text area would change. */
import type { ClipboardEvent, SyntheticEvent } from 'react';
import { type Editable, type EditableText, realText, withText } from '../model/editable.js';

interface Props {
  readonly value: Exclude<Editable, { readonly format: 'bytes' }>;
  readonly setValue: (next: Editable) => void;
  readonly autoFocus: boolean;
  readonly readOnly: boolean;
}

export function ValueField({ value, setValue, autoFocus, readOnly }: Props) {
  return (
    <textarea
      className="stored code"
      aria-label="New value"
      rows={9}
      spellCheck={false}
      autoCapitalize="off"
      autoFocus={autoFocus}
      readOnly={readOnly}
      value={value.text}
      onChange={({ target }) => setValue({ ...value, text: target.value })}
      {...(value.format === 'text' && !readOnly && clipboardHandlers(value, setValue))}
    />
  );
}

function clipboardHandlers(value: EditableText, setValue: Props['setValue']) {
  const isPlain = value.ends === 'lf' && !value.bom;
  const insert = (event: SyntheticEvent<HTMLTextAreaElement>, text: string): void => {
    event.preventDefault();
    const area = event.currentTarget;
    const { editable, caret } = withText(value, area.selectionStart, area.selectionEnd, text);
    if (editable.format === 'text') {
      // React moves the caret to the end, unless the text area has the new text already.
      area.value = editable.text;
      area.setSelectionRange(caret, caret);
    }
    setValue(editable);
  };
  /** Returns false if the browser's own copy is exact. */
  const copy = (event: ClipboardEvent<HTMLTextAreaElement>): boolean => {
    const { selectionStart: start, selectionEnd: end } = event.currentTarget;
    if (isPlain || start === end) return false;
    event.preventDefault();
    event.clipboardData.setData('text/plain', realText(value, start, end));
    return true;
  };
  // Where the browser keeps the bytes, it does the work, so that Ctrl+Z undoes it.
  const isAltered = (text: string): boolean => /[\r\0]/.test(text);
  return {
    onCopy: copy,
    onCut: (event: ClipboardEvent<HTMLTextAreaElement>) => copy(event) && insert(event, ''),
    onPaste: (event: ClipboardEvent<HTMLTextAreaElement>) => {
      const text = event.clipboardData.getData('text/plain');
      if (text !== '' && (!isPlain || isAltered(text))) insert(event, text);
    },
    onDrop: (event: React.DragEvent<HTMLTextAreaElement>) => {
      const text = event.dataTransfer.getData('text/plain');
      if (isAltered(text)) insert(event, text);
    },
  };
}
