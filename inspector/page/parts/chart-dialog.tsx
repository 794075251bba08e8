/** The window in which a chart is opened large. It shows the whole chart, unless that would be too small to read. */
import { useEffect, useRef, useState } from 'react';
import { createPortal } from 'react-dom';
import type { Drawing } from '../model/chart/layout.js';

interface Props {
  readonly title: string;
  /** Undefined until the chart is laid out. */
  readonly drawing: Drawing | undefined;
  readonly close: () => void;
  readonly children: React.ReactNode;
}

/** Relative to the window. Inside the dialog's margins, this leaves labels of 8 to 10 px. */
const scale_min = 0.85;

const isTooLarge = ({ width, height }: Drawing): boolean =>
  Math.min(innerWidth / width, innerHeight / height) < scale_min;

export function ChartDialog({ title, drawing, close, children }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [choice, setZoomed] = useState<boolean>();
  const isZoomed = choice ?? (drawing !== undefined && isTooLarge(drawing));
  useEffect(() => {
    if (dialog.current?.open === false) dialog.current.showModal();
  }, []);
  // Zooming in leads to the innermost active state.
  useEffect(() => {
    const states = dialog.current?.querySelectorAll('.state.active') ?? [];
    [...states].at(-1)?.scrollIntoView({ block: 'center', inline: 'center' });
  }, [isZoomed]);
  // Outside the card, whose styles would shrink and dim the chart.
  return createPortal(
    <dialog ref={dialog} className={isZoomed ? 'large-chart zoomed' : 'large-chart'} aria-label={title} onClose={close}>
      <div className="large-chart-head">
        <h2>{title}</h2>
        <span className="hint">
          An arrow shows “event [guard]”. A dot points at an initial state, and a final state has a double border.
        </span>
        <span className="space" />
        <button type="button" aria-pressed={isZoomed} onClick={() => setZoomed(!isZoomed)}>
          Zoom in
        </button>
        <button type="button" onClick={() => dialog.current?.close()}>
          Close
        </button>
      </div>
      {children}
    </dialog>,
    document.body,
  );
}
