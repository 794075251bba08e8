/** The Actors view: one member's actors as a live picture, and the panel of the selected one. */
import { useRef, useState, useSyncExternalStore } from 'react';
import { agoText } from '../model/format.js';
import { leaderOf } from '../model/member-status.js';
import type { Member } from '../model/member.js';
import { ContextTree } from '../parts/context-tree.js';
import { Frame, Nobody } from '../parts/frame.js';
import { Mailbox } from '../parts/mailbox.js';
import { Badge, Controls } from '../parts/member-card.js';
import { linkToActor, useRoute } from '../route.js';
import type { PageStore } from '../store.js';
import { statusIn, type View } from '../view.js';
import { ActorPanel } from './actor-panel.js';
import { useClientNames } from './client-names.js';
import { FlowPanel } from './flow-panel.js';
import { type Problem, problemsOf } from './problems.js';
import { actorNamed, queueOf, queueText, stateText } from './status.js';
import type { PanelProps } from './widgets.js';

export function ActorsPage({ store }: { readonly store: PageStore }) {
  const view = useSyncExternalStore(store.subscribe, store.view);
  const route = useRoute();
  const names = view.cards.map(({ name }) => name);
  const member = useMember(view, route.member, names);
  const reporting = [...view.members.values()].filter(({ name }) => !isSilent(view, name));
  const problems = problemsOf(reporting, useClientNames(view));
  const chosen = route.actor || 'log';
  return (
    <Frame store={store} view={view} current="actors">
      <main className="actors-view">
        {member === undefined ? (
          <Nobody />
        ) : (
          <>
            <Toolbar store={store} view={view} names={names} member={member} actor={chosen} />
            <Problems view={view} member={member} problems={problems} />
            <div className="actors-columns" data-silent={isSilent(view, member.name)}>
              <FlowPanel
                view={view}
                member={member}
                names={names}
                reporting={reporting}
                chosen={chosen}
                problems={problems}
              />
              <Chosen view={view} member={member} reporting={reporting} name={chosen} problems={problems} />
            </div>
          </>
        )}
      </main>
    </Frame>
  );
}

const isSilent = (view: View, name: string): boolean => ['silent', 'unheard'].includes(statusIn(view, name).kind);

/** The member in the URL, or else the leader. During an election, the last leader stays selected. */
function useMember(view: View, wanted: string, names: readonly string[]): Member | undefined {
  const lastLeader = useRef('');
  lastLeader.current = leaderOf(view.members, view.ages_ms)?.name ?? lastLeader.current;
  const name = [wanted, lastLeader.current, ...names].find((each) => view.members.has(each));
  return view.members.get(name ?? '');
}

/** More problems would push the picture off the screen. The affected actors are marked in the picture too. */
const problems_max = 2;

interface ProblemsProps {
  readonly view: View;
  readonly member: Member;
  readonly problems: readonly Problem[];
}

function Problems({ view, member, problems }: ProblemsProps) {
  // Each actor's first problem comes first, so that three slow disks do not hide a slow client.
  const firsts = problems.filter((each) => each === problems.find(({ actor }) => actor === each.actor));
  const shown = [...new Set([...firsts, ...problems])].slice(0, problems_max);
  return (
    <ul className="problems" aria-label="Problems">
      {isSilent(view, member.name) && (
        <li className="silent">
          <b>No reports arrive from {member.name}.</b>
          <span>This is its last report, from {agoText(view.ages_ms.get(member.name) ?? 0)}.</span>
        </li>
      )}
      {shown.map((problem) => (
        <li key={`${problem.member} ${problem.actor}`}>
          <b>{problem.title}.</b>
          <span title={problem.text}>{problem.text}</span>
          <a href={linkToActor(problem)}>
            Show {problem.member} / {problem.actor}
          </a>
        </li>
      ))}
    </ul>
  );
}

interface ChosenProps extends Omit<PanelProps, 'actor'> {
  readonly name: string;
  readonly problems: readonly Problem[];
}

function Chosen({ view, member, reporting, name, problems }: ChosenProps) {
  const actor = actorNamed(member, name);
  if (actor === undefined) {
    return (
      <section className="panel quiet" aria-label="Selected actor">
        {member.name} has no actor “{name}” at this time. Select one in the picture.
      </section>
    );
  }
  const queued = queueOf(member, actor) ?? 0;
  return (
    <section key={`${member.name} ${name}`} className="panel chosen-actor" aria-label="Selected actor" tabIndex={0}>
      <h2 data-troubled={problems.some((each) => each.member === member.name && each.actor === name)}>
        <span className="quiet">{member.name} /</span> {name}
        <span className="badge">{stateText(member, actor)}</span>
        {queued > 0 && <span className="hint">{queueText(name, queued)} waiting</span>}
      </h2>
      <ActorPanel view={view} member={member} reporting={reporting} actor={actor} />
      <details open={!with_own_panel.has(name)}>
        <summary>Messages that it receives{actor.context !== undefined && ', and its context'}</summary>
        <Mailbox member={member} actor={actor} at_ms={view.at_ms} />
        {name === 'requests' && <p className="hint">This table includes the inspector’s own health checks.</p>}
        {actor.context !== undefined && (
          <div className="context" role="group" aria-label="Context">
            <ContextTree value={actor.context} />
          </div>
        )}
      </details>
    </section>
  );
}

/** These actors have enough to show, so their mailbox starts collapsed. */
const with_own_panel: ReadonlySet<string> = new Set([
  'log',
  'apply',
  'leaseTicker',
  'watchHub',
  'raft',
  'state',
  'node',
]);

interface Props {
  readonly store: PageStore;
  readonly view: View;
  readonly names: readonly string[];
  readonly member: Member;
  readonly actor: string;
}

/** The toolbar above the picture: the member selector, a button that puts a key, and the member's drills. */
function Toolbar({ store, view, names, member, actor }: Props) {
  const [error, setError] = useState('');
  const put = async (): Promise<void> => {
    store.goLive();
    const answer = await store.put();
    setError(answer.ok ? '' : `The put failed: ${answer.error}.`);
  };
  return (
    <div className="actors-toolbar">
      <nav aria-label="Members">
        {names.map((name) => (
          <a key={name} href={linkToActor({ member: name, actor })} aria-current={name === member.name}>
            {name} <Badge status={statusIn(view, name)} />
          </a>
        ))}
      </nav>
      {view.file === null && (
        <button type="button" className="strong" title="Writes quorate/inspector/hello" onClick={() => void put()}>
          Put a key
        </button>
      )}
      <span className="space refused" role="alert">
        {error}
      </span>
      <Controls key={member.name} store={store} view={view} name={member.name} />
    </div>
  );
}
