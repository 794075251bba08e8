/** Draws one step of a put: the client on the left, the leader in the middle, the other members on the right. */
import type { PutDone } from '../../feed.js';
import { majorityIn } from '../model/put/put-steps.js';
import type { PutTrace } from '../model/put/put-trace.js';

interface Props {
  /** The step's index in `stepsOfPut`, from 0 (the proposal) to 5 (the response). */
  readonly step: number;
  readonly put: PutDone;
  readonly trace: PutTrace;
  readonly voters: readonly string[];
  readonly names: readonly string[];
}

const width = 400;
const box = { width: 98, height: 46 } as const;
const leader_x = 120;
const others_x = width - box.width - 2;
const row_px = 62;
/** Further members are only counted. */
const others_max = 6;

const proposal = 0;
const append = 1;
const acknowledgement = 2;
const commit = 3;
const apply = 4;
const answer = 5;

export function PutPicture({ step, put, trace, voters, names }: Props) {
  const others = names.filter((name) => name !== trace.leader).slice(0, others_max);
  const hidden = names.length - others.length - 1;
  const height = Math.max(2, others.length) * row_px + (hidden > 0 ? 20 : 0);
  const middle = (Math.max(2, others.length) * row_px) / 2;
  const enough = majorityIn(trace, voters).map(({ member }) => member);
  return (
    <svg className="put-picture" viewBox={`0 0 ${width} ${height}`} role="img" aria-label={`Step ${step + 1} of 6`}>
      <defs>
        <marker id="hop-head" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="5" markerHeight="5" orient="auto">
          <path d="M0 0.5L8 4L0 7.5z" />
        </marker>
      </defs>
      <circle className="person" cx={34} cy={middle} r={26} />
      <text x={34} y={middle + 5} textAnchor="middle">
        {step === answer ? 'done' : 'you'}
      </text>
      {step === proposal && <Hop key="ask" from={[63, middle]} to={[leader_x - 4, middle]} />}
      {step === answer && <Hop key="answer" from={[leader_x - 4, middle]} to={[63, middle]} />}
      {others.map((name, i) => {
        const y = middle + (i - (others.length - 1) / 2) * row_px;
        const near: Spot = [leader_x + box.width + 4, middle];
        const far: Spot = [others_x - 4, y];
        const state = followerState(name, step, trace, enough);
        return (
          <g key={name}>
            {step === append && state !== unreached && <Hop key="append" from={near} to={far} />}
            {step === acknowledgement && enough.includes(name) && <Hop key="kept" from={far} to={near} />}
            <MessageCount
              name={name}
              state={state}
              x={others_x}
              y={y}
              isSure={step >= commit && enough.includes(name)}
            />
          </g>
        );
      })}
      <MessageCount
        name={`${trace.leader}, leader`}
        state={leaderState(step, put.index)}
        x={leader_x}
        y={middle}
        isSure={step >= commit}
        isLeader
      />
      {hidden > 0 && (
        <text className="box-state" x={width - 2} y={height - 5} textAnchor="end">
          and {hidden} more
        </text>
      )}
    </svg>
  );
}

const unreached = 'not reached';

function followerState(name: string, step: number, { sent, kept }: PutTrace, enough: readonly string[]): string {
  if (step < append) return '';
  if (!sent.some(({ member }) => member === name)) return unreached;
  if (step === append) return 'receiving';
  if (enough.includes(name)) return 'on disk';
  return kept.some(({ member }) => member === name) ? 'was slower' : 'no response yet';
}

function leaderState(step: number, index: number): string {
  if (step >= apply) return 'applied';
  return step === commit ? 'committed' : `entry ${index}`;
}

type Spot = readonly [x: number, y: number];

function Hop({ from, to }: { readonly from: Spot; readonly to: Spot }) {
  const path = `M${from.join(' ')}L${to.join(' ')}`;
  return (
    <g className="hop">
      <path className="hop-line" d={path} markerEnd="url(#hop-head)" />
      <path className="spark" d={path} pathLength={100} />
    </g>
  );
}

interface BoxProps {
  readonly name: string;
  readonly state: string;
  readonly x: number;
  /** The vertical centre of the box. */
  readonly y: number;
  readonly isSure: boolean;
  readonly isLeader?: boolean;
}

function MessageCount({ name, state, x, y, isSure, isLeader = false }: BoxProps) {
  const middle = x + box.width / 2;
  return (
    <g className={`put-box${isSure ? ' sure' : ''}`} data-role={isLeader ? 'leader' : 'follower'}>
      <rect x={x} y={y - box.height / 2} width={box.width} height={box.height} rx={7} />
      <text className="box-name" x={middle} y={y - 4} textAnchor="middle">
        {name}
      </text>
      <text className="box-state" x={middle} y={y + 14} textAnchor="middle">
        {state}
      </text>
    </g>
  );
}
