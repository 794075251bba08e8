/** The lease ticker's panel: the leases that expire next, or why this member times none. */
import type { LeaseSummary, LeaseTickerSummary } from '../../../common/api/actor-summaries.js';
import { counted, grouped } from '../../../common/text/amounts.js';
import { countdownText } from '../model/format.js';
import { linkToActor } from '../route.js';
import { Figures, Idle, Name, type PanelProps } from './widgets.js';

type Props = PanelProps & { readonly ticker: LeaseTickerSummary };

export function LeasePanel(props: Props) {
  const { leases, next, renewed, expired } = props.ticker;
  return (
    <>
      <Figures
        figures={[
          { label: 'leases', value: grouped(leases), note: 'in the store' },
          { label: 'renewals', value: grouped(renewed), note: 'at this member' },
          { label: 'expired', value: grouped(expired), note: 'at this member' },
        ]}
      />
      {props.actor.value === 'inactive' && <NotLeading {...props} />}
      {leases === 0 && <Idle actor={props.actor}>There is no lease.</Idle>}
      {next.length > 0 && <Countdowns {...props} />}
    </>
  );
}

function NotLeading({ member, ticker }: Props) {
  const leader = member.summary?.leader ?? member.name;
  return (
    <p className="idle">
      Only the leader times leases, so that one clock decides when each expires. {member.name} stores{' '}
      {counted(ticker.leases, 'lease')}, and starts the timers if it is elected.{' '}
      {leader === member.name ? (
        'No leader is serving now.'
      ) : (
        <a href={linkToActor({ member: leader, actor: 'leaseTicker' })}>Show the leader, {leader}.</a>
      )}
    </p>
  );
}

function Countdowns({ ticker: { next, sampled } }: Props) {
  return (
    <table className="rows leases">
      <caption>{sampled ? 'Next to expire, among a sample of the leases' : 'Next to expire'}</caption>
      <tbody>
        {next.map((lease) => (
          <Countdown key={lease.id} lease={lease} />
        ))}
      </tbody>
    </table>
  );
}

function Countdown({ lease: { id, key, remaining_ms, ttl_ms } }: { readonly lease: LeaseSummary }) {
  const share = Math.min(1, remaining_ms / ttl_ms);
  return (
    <tr data-lease={id}>
      <td className="code">{id}</td>
      <td className="wide">{key === '' ? <span className="quiet">no keys</span> : <Name text={key} />}</td>
      <td>
        <span className="countdown" data-troubled={share < 1 / 3}>
          <span style={{ width: `${100 * share}%` }} />
        </span>
      </td>
      <td className="number left">
        <b>{remaining_ms > 0 ? countdownText(remaining_ms) : 'expired'}</b>{' '}
        <span className="quiet">of {countdownText(ttl_ms)}</span>
      </td>
    </tr>
  );
}
