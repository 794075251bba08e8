/** The sequence view: a column is a member or an actor, an arrow is a message, and time runs downward. */
import { useLayoutEffect, useMemo, useRef, useState } from 'react';
import type { PageStore } from '../store.js';
import { nameOf } from '../model/member.js';
import {
  columnsOf,
  fannedRows,
  type Message,
  type MessageFilter,
  type Selection,
  selectMessages,
} from '../model/messages.js';
import type { Followed } from '../model/put/put-trace.js';
import type { View } from '../view.js';
import { Controls, Following } from './sequence-controls.js';
import { SequencePicture } from './sequence-picture.js';

interface Props {
  readonly store: PageStore;
  readonly view: View;
  readonly names: readonly string[];
  /** The selected message, which the page keeps visible. */
  readonly opened: Message | null;
  readonly open: (message: Message) => void;
}
const shown_max = 150;
const followed_max = 400;

export function SequencePanel({ store, view, names, opened, open }: Props) {
  const [filter, setFilter] = useState<MessageFilter>(usual_filter);
  const [paused_ms, pauseAt] = useState<number | null>(null);
  const [followed, follow] = useState<Followed | null>(null);
  const { messages, isCut } = useMessages(store, view, filter, paused_ms, followed);
  const isBetween = filter.scope.kind === 'between';
  const rows = useMemo(() => (isBetween ? fannedRows(messages) : undefined), [messages, isBetween]);
  return (
    <section className={filter.scope.kind === 'all' ? 'panel wide' : 'panel'} aria-label="Sequence of messages">
      <div className="controls">
        <h2 className="space">Messages</h2>
        <Controls filter={filter} setFilter={setFilter} names={names} />
        {followed === null && (
          <button
            type="button"
            aria-pressed={paused_ms !== null}
            onClick={() => pauseAt(paused_ms === null ? view.at_ms : null)}
          >
            {paused_ms === null ? 'Pause' : 'Resume'}
          </button>
        )}
        <Following
          view={view}
          followed={followed}
          follow={(put) => {
            follow(put);
            setFilter(put === null ? usual_filter : { ...usual_filter, scope: { kind: 'all', onlyWrites: true } });
          }}
        />
      </div>
      <Scroll stick={messages.at(-1)?.key ?? ''} isStill={followed !== null}>
        {(width) => (
          <>
            {isCut && followed === null && <p className="quiet">Older messages are not shown.</p>}
            {messages.length === 0 ? (
              <p className="quiet">No recent messages match. Change the filter, or include ticks and heartbeats.</p>
            ) : (
              <SequencePicture
                messages={messages}
                rows={rows}
                columns={
                  isBetween ? [...new Set([...names, ...columnsOf(messages)])] : columnsOf(messages, followed?.member)
                }
                width={width}
                chosen={opened?.key}
                choose={open}
              />
            )}
          </>
        )}
      </Scroll>
    </section>
  );
}

const usual_filter: MessageFilter = { scope: { kind: 'between' }, words: '', withTicks: false };

const namesIn =
  (view: View) =>
  (member: string, sessionId: string): string => {
    const known = view.members.get(member);
    return known === undefined ? sessionId : nameOf(known, sessionId);
  };

function useMessages(
  store: PageStore,
  view: View,
  filter: MessageFilter,
  paused_ms: number | null,
  followed: Followed | null,
): Selection {
  const until_ms = followed?.until_ms ?? paused_ms ?? view.at_ms;
  const isStill = followed !== null || paused_ms !== null || !view.isLive;
  return useMemo(
    () =>
      selectMessages(store.recording.newestFirst(until_ms), namesIn(view), filter, {
        from_ms: followed?.from_ms ?? -Infinity,
        until_ms,
        most: followed === null ? shown_max : followed_max,
      }),
    // The view's version changes whenever the recording does.
    [isStill ? until_ms : view.version, filter, followed],
  );
}

interface ScrollProps {
  /** A value that changes whenever content is added at the bottom. */
  readonly stick: string;
  readonly isStill: boolean;
  /** Receives the available width, which is 0 until it has been measured. */
  readonly children: (width: number) => React.ReactNode;
}

/** Stays scrolled to the bottom unless the user has scrolled up. */
function Scroll({ stick, isStill, children }: ScrollProps) {
  const box = useRef<HTMLDivElement>(null);
  const isAtEnd = useRef(true);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const element = box.current;
    if (element === null) return undefined;
    const observer = new ResizeObserver(() => setWidth(element.clientWidth));
    observer.observe(element);
    return () => observer.disconnect();
  }, []);
  useLayoutEffect(() => {
    const element = box.current;
    if (element === null) return;
    if (isStill) element.scrollTop = 0;
    else if (isAtEnd.current) element.scrollTop = element.scrollHeight;
  }, [stick, isStill]);
  return (
    <div
      ref={box}
      className="scroll"
      tabIndex={0}
      role="group"
      aria-label="Messages, the newest at the bottom"
      onScroll={({ currentTarget: { scrollTop, scrollHeight, clientHeight } }) => {
        isAtEnd.current = scrollHeight - scrollTop - clientHeight < 24;
      }}
    >
      {children(width)}
    </div>
  );
}
