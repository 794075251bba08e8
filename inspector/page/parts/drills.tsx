/** The drill buttons: they inject a fault at a member, to show how the protocol reacts. */
import { useEffect, useId, useRef, useState } from 'react';
import type { Drill } from '../../../common/api/inspection.js';
import type { Failure } from '../../feed.js';
import { rest } from '../keys/live.js';
import { hasEnded } from '../model/member-status.js';
import { hasLeft } from '../model/membership.js';
import type { PageStore } from '../store.js';
import type { View } from '../view.js';
import { ActionButton } from '../action-button.js';

const drills: readonly {
  readonly drill: Drill;
  readonly word: string;
  readonly for_ms: number;
  readonly what: string;
}[] = [
  {
    drill: 'pause',
    word: 'Pause',
    for_ms: 3_000,
    what: 'Freeze the process for 3 seconds',
  },
  {
    drill: 'isolate',
    word: 'Isolate',
    for_ms: 5_000,
    what: 'Cut this member off from the other members for 5 seconds',
  },
  {
    drill: 'transfer',
    word: 'Transfer',
    for_ms: 0,
    what: 'Transfer leadership to another member (leader only)',
  },
  { drill: 'campaign', word: 'Campaign', for_ms: 0, what: 'Start an election now (followers only)' },
  { drill: 'stop', word: 'Stop…', for_ms: 0, what: 'Shut down gracefully' },
];

const endsProcess = (drill: Drill): drill is 'stop' | 'kill' => drill === 'stop' || drill === 'kill';

/** A stopped member is started through another member, which must accept drills. */
export function canBeStarted(view: View, name: string): boolean {
  if (!view.isLive || view.file !== null || view.freshness.state !== 'live') return false;
  if (hasLeft(view.membership, name) || !hasEnded(view.members.get(name), view.ages_ms.get(name))) return false;
  return view.heard.some(({ heard, drill }) => heard && drill);
}

const failureText = (what: string, { error, isUnknown }: Failure): string =>
  isUnknown ? `${what} may have happened; its outcome is unknown: ${error}` : `${what} failed: ${error}`;

/** A member that was started gets this long to report, before it can be started again. */
const START_WITHIN_MS = 15_000;

/** It goes when the member reports again. */
export function StartButton({ store, name }: { readonly store: PageStore; readonly name: string }) {
  const [{ isStarting, problem }, setState] = useState({ isStarting: false, problem: '' });
  const start = async (): Promise<void> => {
    setState({ isStarting: true, problem: '' });
    const answer = await store.drill(name, 'start', 0);
    if (!answer.ok) return setState({ isStarting: false, problem: failureText('Restart', answer) });
    await rest(START_WITHIN_MS, () => false);
    const problem = `${name} was started, but has not reported yet. See the output of quorate up.`;
    setState({ isStarting: false, problem });
  };
  return (
    <div className="start">
      <ActionButton className="small strong" data-drill="start" isBusy={isStarting} onClick={() => void start()}>
        Restart {name}
      </ActionButton>{' '}
      <span className={isStarting ? 'hint' : 'hint refused'} role="status">
        {isStarting ? 'Starting…' : problem}
      </span>
    </div>
  );
}

interface DrillsProps {
  readonly store: PageStore;
  readonly name: string;
  /** A drill's refusal is shown until this changes. */
  readonly situation: string;
}

export function Drills({ store, name, situation }: DrillsProps) {
  const [notice, setNotice] = useState<{ readonly text: string; readonly isOk: boolean } | null>(null);
  useEffect(() => setNotice((shown) => (shown?.isOk ? shown : null)), [situation]);
  const [ending, setEnding] = useState<'stop' | 'kill'>('stop');
  const verb = ending === 'stop' ? 'Stop' : 'Kill';
  const dialog = useRef<HTMLDialogElement>(null);
  const menu = useId();
  const run = (drill: Drill, for_ms: number): void => {
    setNotice({ text: `${drill}: requested…`, isOk: true });
    void store.drill(name, drill, for_ms).then((answer) => {
      setNotice({
        text: answer.ok ? `${drill}: ${answer.said}` : failureText(drill, answer),
        isOk: answer.ok,
      });
    });
  };
  const press = (drill: Drill, for_ms: number): void => {
    if (!endsProcess(drill)) return run(drill, for_ms);
    setEnding(drill);
    // The dialog later returns the focus to where it was, and a closed menu cannot take it.
    document.getElementById(menu)?.hidePopover();
    dialog.current?.showModal();
  };
  return (
    <div className="drills" role="group" aria-label={`Drills for ${name}`}>
      <ActionButton
        className="small danger"
        title="Exit immediately, as with kill -9"
        data-drill="kill"
        onClick={() => press('kill', 0)}
      >
        Kill…
      </ActionButton>
      <button type="button" className="small" popoverTarget={menu}>
        Drills
      </button>
      <div id={menu} className="drill-menu" popover="auto">
        {drills.map(({ drill, word, for_ms, what }) => (
          <ActionButton
            key={drill}
            data-drill={drill}
            popoverTarget={menu}
            popoverTargetAction="hide"
            onClick={() => press(drill, for_ms)}
          >
            <b>{word}</b> <span className="hint">{what}</span>
          </ActionButton>
        ))}
      </div>
      {notice !== null && (
        <p key={notice.text} className={notice.isOk ? 'drill-said' : 'drill-said refused'} role="status">
          {notice.text}
        </p>
      )}
      <dialog ref={dialog} aria-label={`${verb} ${name}?`}>
        <h3>
          {verb} {name}?
        </h3>
        <p>The member stays down until you restart it. Without a quorum, the cluster is unavailable.</p>
        <form method="dialog">
          <ActionButton type="submit" autoFocus>
            Cancel
          </ActionButton>
          <ActionButton type="submit" className="danger" onClick={() => run(ending, 0)}>
            {verb} {name}
          </ActionButton>
        </form>
      </dialog>
    </div>
  );
}
