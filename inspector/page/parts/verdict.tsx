/** The banner with the verdict of `quoratectl doctor` and its first step. The full findings open on request. */
import { useEffect, useState } from 'react';
import type { Finding } from '../../../doctor/rules/examination.js';
import { call } from '../keys/live.js';
import type { Health } from '../model/health.js';
import type { View } from '../view.js';

export function Verdict({ view: { file, isLive, health, bytes } }: { readonly view: View }) {
  const [choice, choose] = useState<boolean>();
  if (file !== null) return <NoVerdict text="Recordings do not include health checks." />;
  if (!isLive) return <NoVerdict text="You are viewing the past. Go back to live to see the cluster’s health." />;
  const first = health.findings[0] ?? health.obstacle;
  if (first === null && health.facts.length === 0) return <NoVerdict state={health.state} text={health.verdict} />;
  // The findings would push the charts off the screen, so they open by default only if there is no current chart.
  const isBlind = first !== null && (bytes === 0 || (health.obstacle !== null && first !== health.obstacle));
  const isOpen = choice ?? isBlind;
  const isUrgent = health.state !== 'warning' || first === health.obstacle;
  const next = isUrgent && !isOpen ? first?.remedy[0] : undefined;
  return (
    <details className="verdict" data-verdict={health.state} open={isOpen}>
      <summary
        className="verdict-line"
        onClick={(event) => {
          event.preventDefault();
          choose(!isOpen);
        }}
      >
        <b aria-live="polite">{health.verdict}</b>{' '}
        {next !== undefined && <span className="next-step">Next&nbsp;step: {next} </span>}
        <span className="hint">{isOpen ? 'Hide details' : 'Details'}</span>
      </summary>
      {isOpen && <Findings health={health} />}
    </details>
  );
}

/** A banner without details. */
function NoVerdict({ text, state = 'unknown' }: { readonly text: string; readonly state?: Health['state'] }) {
  return (
    <div className="verdict" data-verdict={state}>
      <p className="verdict-line">{state === 'unknown' ? text : <b aria-live="polite">{text}</b>}</p>
    </div>
  );
}

function Findings({ health: { findings, obstacle, facts, logged = [], isRedacted } }: { readonly health: Health }) {
  const [withPrefixes, setWithPrefixes] = useState<readonly Finding[] | null>(null);
  useEffect(() => {
    if (!isRedacted) return undefined;
    let isWanted = true;
    void call('findings', {}).then((answer) => {
      if (isWanted) setWithPrefixes(answer.ok ? answer.result : null);
    });
    return () => {
      isWanted = false;
    };
  }, [findings, isRedacted]);
  const shown = [...((isRedacted ? withPrefixes : null) ?? findings), ...(obstacle === null ? [] : [obstacle])];
  return (
    <div className="findings" role="group" aria-label="Findings" tabIndex={0}>
      {shown.map(({ kind, what, evidence, remedy }, i) => (
        <article key={i} className="panel" data-finding={kind}>
          <h2>{what}</h2>
          <Lines kind="remedy" name="Steps" lines={remedy} />
          <Lines kind="evidence" name="Evidence" lines={evidence} />
        </article>
      ))}
      <Lines kind="hint" name="Warnings" lines={logged} />
      {facts.length > 0 && <p className="hint">{facts.join('; ')}</p>}
    </div>
  );
}

function Lines({
  kind,
  name,
  lines,
}: {
  readonly kind: string;
  readonly name: string;
  readonly lines: readonly string[];
}) {
  if (lines.length === 0) return null;
  return (
    <dl className={kind}>
      <dt>{name}</dt>
      {lines.map((line, i) => (
        <dd key={i}>{line}</dd>
      ))}
    </dl>
  );
}
