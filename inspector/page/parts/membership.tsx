/** The table of the cluster's members by id: voters, learners with their progress, and those that have left. */
import { counted } from '../../../common/text/amounts.js';
import { membershipRows } from '../model/membership-rows.js';
import { labelOf, type ListedMember } from '../model/membership.js';
import type { View } from '../view.js';

/** Each state has the colour of a Raft role. */
const states: Readonly<Record<ListedMember['state'], { readonly role: string; readonly meaning: string }>> = {
  voter: { role: 'follower', meaning: 'Counts towards the quorum' },
  joining: { role: 'learner', meaning: 'Becomes a voter once it has caught up' },
  learner: { role: 'learner', meaning: 'Receives the log, and has no vote until it is promoted' },
  unstarted: { role: '', meaning: 'Added by member add or member replace; its node has not started yet' },
  removed: { role: 'removed', meaning: 'This id is never used again' },
};

export function MembershipPanel({ view }: { readonly view: View }) {
  const rows = membershipRows(view.membership, view.members, view.ages_ms);
  if (rows.length === 0) return null;
  const voters = rows.filter(({ state }) => state === 'voter').length;
  return (
    <section className="panel membership" aria-label="Membership">
      <h2>Membership</h2>
      <table className="progress">
        <caption>
          {counted(voters, 'voter')}; the quorum is {Math.floor(voters / 2) + 1}
        </caption>
        <tbody>
          {rows.map((row) => (
            <tr key={row.id} data-listed={`${row.name} ${row.state}`}>
              <th scope="row">{labelOf(row)}</th>
              <td>
                <code>{row.id}</code>
              </td>
              <td>
                <span className="badge" data-role={states[row.state].role} title={states[row.state].meaning}>
                  {row.state}
                </span>
              </td>
              <td>
                {row.progress !== null && <meter value={row.progress} aria-label={`Progress of ${row.name}`} />}
                {row.note}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}
