/** Which messages an actor receives, from which others, how often, and how many waited. */
import { grouped } from '../../../common/text/amounts.js';
import { type Actor, type Member, nameOf } from '../model/member.js';
import { rateAt } from '../model/rate.js';
import { rateText } from '../model/format.js';

const shown_max = 40;

export function Mailbox({
  member,
  actor,
  at_ms,
}: {
  readonly member: Member;
  readonly actor: Actor;
  readonly at_ms: number;
}) {
  const boxes = [...actor.boxes.values()].sort((a, b) => b.count - a.count).slice(0, shown_max);
  if (boxes.length === 0) return <p className="quiet">No messages since this page was opened.</p>;
  return (
    <table className="mail">
      <thead>
        <tr>
          <th scope="col">from</th>
          <th scope="col">message</th>
          <th scope="col">rate</th>
          <th scope="col">total</th>
          <th scope="col" title="The longest queue when such a message arrived">
            max queue
          </th>
        </tr>
      </thead>
      <tbody>
        {boxes.map((box) => (
          <tr key={`${box.sourceId} ${box.letter}`}>
            <td>{nameOf(member, box.sourceId)}</td>
            <td className="code">{box.letter}</td>
            <td>{rateText(rateAt(box, at_ms))}</td>
            <td>{grouped(box.count)}</td>
            <td>{grouped(box.waiting_max)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
