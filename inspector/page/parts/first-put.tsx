/** The introductory put: it writes one key, and shows its path through the members step by step. */
import { useRef, useState } from 'react';
import type { PutAnswer, PutDone } from '../../feed.js';
import { prefersReducedMotion } from '../browser.js';
import type { PageStore } from '../store.js';
import { type PutStep, stepsOfPut } from '../model/put/put-steps.js';
import { type PutTrace, traceOfPut } from '../model/put/put-trace.js';
import type { View } from '../view.js';
import { ActionButton } from '../action-button.js';
import { PutPicture } from './put-picture.js';

interface Props {
  readonly store: PageStore;
  readonly view: View;
  readonly names: readonly string[];
}

const reveal = (element: HTMLElement | null): void => void element?.scrollIntoView({ block: 'nearest' });

/** The button goes into the header, and the steps above the cards. */
export function useFirstPut({ store, view, names }: Props): Record<'button' | 'steps', React.ReactNode> {
  const [answer, setAnswer] = useState<PutAnswer | null>(null);
  const [isPending, sendPut] = useState(false);
  const put = (): void => {
    store.goLive();
    sendPut(true);
    void store.put().then((given) => {
      setAnswer(given);
      sendPut(false);
    });
  };
  if (view.health.state === 'down' || view.file !== null || view.bytes === 0) return { button: null, steps: null };
  const button = (
    <ActionButton
      className={view.health.state === 'healthy' && view.isLive ? 'strong' : ''}
      title="Write one small key, and see step by step how the members agree on it"
      isBusy={isPending}
      onClick={put}
      data-put="hello"
    >
      Put a key and follow it
    </ActionButton>
  );
  const steps = answer !== null && (
    <section ref={reveal} className="first panel" aria-label="Put a key and follow it">
      <button type="button" className="small" onClick={() => setAnswer(null)}>
        Close
      </button>
      {answer.ok ? (
        <PutWalkthrough key={answer.index} store={store} view={view} names={names} put={answer} />
      ) : (
        <p className="refused" role="alert">
          {answer.isUnknown ? 'The put may have been applied' : 'The put failed'}: {answer.error}.
        </p>
      )}
    </section>
  );
  return { button, steps };
}

/** A busy leader may not report this put; after this long its steps are shown without times. */
const timeout_ms = 2_000;

function PutWalkthrough({ store, view, names, put }: Props & { readonly put: PutDone }) {
  const [began_ms] = useState(() => performance.now());
  const trace = useTrace(store, view, put);
  if (trace?.applied_ms == null && performance.now() - began_ms < timeout_ms) {
    return <p className="quiet">Written. Waiting for the members’ reports…</p>;
  }
  const summary = view.members.get(trace?.leader ?? '')?.summary;
  const peers = summary?.peers.filter(({ voter }) => voter).map(({ name }) => name);
  const voters = trace === undefined || peers === undefined ? names : [trace.leader, ...peers];
  return <PutSteps steps={stepsOfPut(put, trace, voters)} put={put} trace={trace} voters={voters} names={names} />;
}

/** How long to keep tracing after the apply, to include the members that were slower than the majority. */
const stragglers_ms = 300;

function useTrace(store: PageStore, view: View, put: PutDone): PutTrace | undefined {
  const whole = useRef<PutTrace>(undefined);
  if (whole.current !== undefined) return whole.current;
  const trace = traceOfPut(store.recording.newestFirst(Infinity), put);
  if (trace?.applied_ms == null) return trace;
  const reported_ms = view.members.get(trace.leader)?.at_ms ?? 0;
  if (reported_ms > trace.applied_ms + stragglers_ms) whole.current = trace;
  return trace;
}

interface PutStepsProps {
  readonly steps: readonly PutStep[];
  readonly put: PutDone;
  readonly trace: PutTrace | undefined;
  readonly voters: readonly string[];
  readonly names: readonly string[];
}

/** Advances by itself until a step is clicked. */
function PutSteps({ steps, put, trace, voters, names }: PutStepsProps) {
  const last = steps.length - 1;
  const [index, goTo] = useState(() => (prefersReducedMotion() ? last : 0));
  const [isPlaying, play] = useState(() => !prefersReducedMotion());
  return (
    <div className="put-way">
      {trace !== undefined && <PutPicture step={index} put={put} trace={trace} voters={voters} names={names} />}
      <ol className="put-steps">
        {steps.map(({ name, text, after_ms }, i) => (
          <li key={name} className={i === index ? 'now' : i < index ? 'done' : ''} data-step={name}>
            <button
              type="button"
              aria-current={i === index ? 'step' : undefined}
              onClick={() => {
                play(false);
                goTo(i);
              }}
            >
              <b>
                {i + 1}. {name}
              </b>{' '}
              {text} {after_ms !== null && i > 0 && <span className="quiet">({Math.round(after_ms)} ms)</span>}
            </button>
            {i === index && isPlaying && (
              <span className="pace" onAnimationEnd={() => (i === last ? play(false) : goTo(i + 1))} />
            )}
          </li>
        ))}
        {!isPlaying && (
          <li>
            <button
              type="button"
              className="small"
              onClick={() => {
                goTo(0);
                play(true);
              }}
            >
              Play again
            </button>
          </li>
        )}
      </ol>
    </div>
  );
}
