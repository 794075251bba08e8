/** The picture of a sequence: lifelines with their names on top, and the messages between them. */
import { memo } from 'react';
import { counted } from '../../../common/text/amounts.js';
import { labelOf, type Message, spokeOf } from '../model/messages.js';
import { shortText, timeText } from '../model/format.js';

interface Props {
  readonly messages: readonly Message[];
  /** The same messages, by row. By default each has its own. */
  readonly rows?: readonly (readonly Message[])[] | undefined;
  readonly columns: readonly string[];
  /** The available width: a few columns share it, many overflow it. */
  readonly width: number;
  readonly chosen: string | undefined;
  readonly choose: (message: Message) => void;
  /** Formats a time; by default as a time of day. */
  readonly whenText?: typeof timeText;
}

const row_px = 22;
const time_px = 84;
const column_px = 98;
const few_columns = 7;
const column_px_min = 60;
const column_px_max = 260;
const margin_px = 12;

export const SequencePicture = memo(function SequencePicture(props: Props) {
  const { messages, columns, chosen, choose, whenText = timeText } = props;
  const rows = props.rows ?? messages.map((message) => [message]);
  const shared_px = Math.floor((props.width - time_px - margin_px) / columns.length);
  const step = columns.length <= few_columns ? Math.min(column_px_max, Math.max(shared_px, column_px_min)) : column_px;
  const width = time_px + columns.length * step + margin_px;
  const height = rows.length * row_px + 4;
  const positionOf = new Map(columns.map((column, i) => [column, time_px + (i + 0.5) * step]));
  return (
    <div className="sequence" style={{ width }}>
      <div className="columns-head" style={{ paddingLeft: time_px }}>
        {columns.map((column) => (
          <span key={column} style={{ width: step }}>
            {headOf(column)}
          </span>
        ))}
      </div>
      <svg
        width={width}
        height={height}
        role="group"
        onKeyDown={pressKey}
        aria-label={`${counted(messages.length, 'message')} between ${counted(columns.length, 'column')}`}
      >
        <defs>
          <marker
            id="message-head"
            viewBox="0 0 8 8"
            refX="7"
            refY="4"
            markerWidth="8"
            markerHeight="8"
            markerUnits="userSpaceOnUse"
            orient="auto"
          >
            <path d="M0 0.5L8 4L0 7.5z" />
          </marker>
        </defs>
        {[...positionOf].map(([column, x]) => (
          <line key={column} className="lifeline" x1={x} x2={x} y1={0} y2={height} />
        ))}
        {rows.flatMap((row, i) =>
          row.map((message, n) => (
            <Row
              key={message.key}
              message={message}
              when={whenText(message.at_ms)}
              y={i * row_px + row_px / 2 + 4}
              from={positionOf.get(message.from) ?? 0}
              to={positionOf.get(message.to) ?? 0}
              left={n === 0 ? 0 : (positionOf.get(spokeOf(message)) ?? 0) - step / 2}
              width={n === 0 ? width : step}
              label={n === 0 ? rowLabel(message, row) : undefined}
              isTabStop={message === rows.at(-1)?.at(-1)}
              isChosen={message.key === chosen}
              choose={choose}
            />
          )),
        )}
      </svg>
    </div>
  );
});

function rowLabel(first: Message, row: readonly Message[]): string {
  const countAt = (spoke: string): number =>
    row.filter((each) => spokeOf(each) === spoke).reduce((sum, { count = 1 }) => sum + count, 0);
  const times = Math.max(...row.map(spokeOf).map(countAt));
  const label = shortText(labelOf(first), 28);
  return times > 1 ? `${label} ×${times}` : label;
}

/** The picture is one stop of the Tab key. The arrow keys move between its messages. */
function pressKey(event: React.KeyboardEvent): void {
  if (!(event.target instanceof SVGElement)) return;
  const { previousElementSibling, nextElementSibling } = event.target;
  const next = { ArrowUp: previousElementSibling, ArrowDown: nextElementSibling }[event.key];
  if (next instanceof SVGGElement) next.focus();
  else if (event.key === 'Enter' || event.key === ' ')
    event.target.dispatchEvent(new MouseEvent('click', { bubbles: true }));
  else return;
  event.preventDefault();
}

/** A column's heading: the member's name in small type, and the actor's in large. */
function headOf(column: string) {
  const [member, actor] = column.split('/');
  if (actor === undefined) return <b>{member}</b>;
  return (
    <>
      <small>{member}</small>
      {actor}
    </>
  );
}

interface RowProps {
  readonly message: Message;
  readonly when: string;
  readonly y: number;
  readonly from: number;
  readonly to: number;
  /** The part of the row in which a click chooses this message. */
  readonly left: number;
  readonly width: number;
  /** Only the first message of a row has a label and a time. */
  readonly label: string | undefined;
  readonly isTabStop: boolean;
  readonly isChosen: boolean;
  readonly choose: (message: Message) => void;
}

function Row({ message, when, y, from, to, left, width, label, isTabStop, isChosen, choose }: RowProps) {
  const { type, fields } = message;
  const isSelf = from === to;
  const line = isSelf ? `M${from} ${y - 5}h18v10h-18` : `M${from} ${y}H${to + (to > from ? -1 : 1)}`;
  const text_x = isSelf ? from + 24 : (from + to) / 2;
  return (
    <g
      className={`message${message.isBetweenMembers ? ' between' : ''}${isChosen ? ' chosen' : ''}`}
      data-message={type}
      role="button"
      tabIndex={isTabStop ? 0 : -1}
      onClick={() => choose(message)}
    >
      <title>{`${type} from ${message.from} to ${message.to}: ${shortText(fields, 300)}`}</title>
      <rect x={left} y={y - row_px / 2 - 3} width={width} height={row_px} />
      <path d={line} markerEnd="url(#message-head)" />
      {!isSelf && <circle cx={from} cy={y} r={3} />}
      {label !== undefined && (
        <>
          <text className="when" x={4} y={y + 4}>
            {when}
          </text>
          <text className="what" x={text_x} y={isSelf ? y + 4 : y - 5} textAnchor={isSelf ? 'start' : 'middle'}>
            {label}
          </text>
        </>
      )}
    </g>
  );
}
