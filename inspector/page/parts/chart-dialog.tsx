/** The window in which a chart is opened large. The chart fills its width, or is shrunk to fit without scrolling. */
import { useEffect, useRef, useState } from 'react';
import { createPortal } from 'react-dom';

interface Props {
  readonly title: string;
  readonly close: () => void;
  readonly children: React.ReactNode;
}

export function ChartDialog({ title, close, children }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [isFitted, setFitted] = useState(false);
  useEffect(() => {
    if (dialog.current?.open === false) dialog.current.showModal();
  }, []);
  // Outside the card, whose styles would shrink and dim the chart.
  return createPortal(
    <dialog ref={dialog} className={isFitted ? 'large-chart fitted' : 'large-chart'} aria-label={title} onClose={close}>
      <div className="large-chart-head">
        <h2>{title}</h2>
        <span className="hint">Each arrow shows its events, and its guard in brackets.</span>
        <span className="space" />
        <button type="button" aria-pressed={isFitted} onClick={() => setFitted(!isFitted)}>
          Fit to window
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
