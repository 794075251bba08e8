/** What a reader can do to a member. Each button runs one command of the player. */
import { type MemberView, newestLeader } from '../player/view.js';
import type { Player } from './use-player.js';

interface Action {
  readonly label: string;
  readonly command: string;
  readonly title: string;
  readonly isDisabled?: boolean;
}

export function MemberButtons({ member, player }: { readonly member: MemberView; readonly player: Player }) {
  return (
    <div className="member-buttons">
      {[...actionsOf(member, player), ...membershipActions(member, player)].map((action, i) => (
        <button key={i} title={action.title} disabled={action.isDisabled} onClick={() => player.act(action.command)}>
          {action.label}
        </button>
      ))}
    </div>
  );
}

function actionsOf({ id, role, isIsolated, electionTimer }: MemberView, { step }: Player): readonly Action[] {
  const isStopped = role === 'stopped';
  const values = step.requests.map(({ value }) => Number(/^v(\d+)$/.exec(value ?? '')?.[1] ?? 0));
  const value = `v${Math.max(0, ...values) + 1}`;
  const readId = Math.max(0, ...step.requests.map((request) => request.id)) + 1;
  return [
    {
      label: 'Propose',
      command: `propose ${id} ${value}`,
      title: `The client writes ${value} here`,
      isDisabled: isStopped,
    },
    { label: 'Read', command: `read ${id} ${readId}`, title: 'The client reads the value here', isDisabled: isStopped },
    isStopped
      ? { label: 'Restart', command: `restart ${id}`, title: 'Start it from its disk' }
      : { label: 'Stop', command: `crash ${id}`, title: 'Crash it: only its disk remains' },
    isIsolated
      ? { label: 'Connect', command: `heal ${id}`, title: 'Restore its connections' }
      : { label: 'Isolate', command: `isolate ${id}`, title: 'Cut its connections' },
    {
      label: 'Time out',
      command: `wait ${id}`,
      title: 'Let its election timer run out',
      isDisabled: electionTimer === null,
    },
  ];
}

/** A change is sent to the leader. It is offered only where the script changes the members too. */
function membershipActions({ id }: MemberView, { step, script }: Player): readonly Action[] {
  const leader = newestLeader(step);
  if (leader === undefined || !script.name.startsWith('members')) return [];
  const action = (label: string, change: string, title: string) => [
    { label, command: `change ${leader.id} ${change} ${id}`, title },
  ];
  if (leader.voters.includes(id)) return action('Remove', 'remove', 'Ask the leader to remove it');
  if (leader.learners.includes(id)) return action('Promote', 'promote', 'Ask the leader to make it a voter');
  const hasLeft = step.members.some((member) => member.id === id && member.role === 'removed');
  return hasLeft ? [] : action('Add', 'addLearner', 'Ask the leader to add it as a learner');
}
