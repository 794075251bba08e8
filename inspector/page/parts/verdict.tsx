/** The banner with the verdict of `quoratectl doctor`. It opens by itself unless the cluster serves. */
import { useEffect, useState } from 'react';
import type { Finding } from '../../../server/doctor/rules/examination.js';
import { call } from '../keys/live.js';
import type { Health } from '../model/health.js';
import type { View } from '../view.js';

export function Verdict({ view: { file, isLive, health } }: { readonly view: View }) {
  // The user's choice holds only for the troubles that it was made at.
  const [choice, choose] = useState({ troubles: '', isOpen: false });
  if (file !== null) return <NoVerdict text="A recording has no verdict." />;
  if (!isLive) return <NoVerdict text="This is an earlier moment. Go back to live for the verdict." />;
  const troubles = [...health.findings, health.obstacle].flatMap((finding) => finding?.kind ?? []).join();
  if (health.state === 'unknown' && troubles === '') return <NoVerdict text={health.verdict} />;
  // While the cluster serves, the findings would push the members off a laptop's screen.
  const isUrgent = troubles !== '' && (health.state !== 'warning' || health.obstacle !== null);
  if (choice.troubles !== troubles) choose({ troubles, isOpen: isUrgent });
  const { isOpen } = choice;
  return (
    <details className="verdict" data-verdict={health.state} open={isOpen}>
      <summary
        className="verdict-line"
        onClick={(event) => {
          event.preventDefault();
          choose({ troubles, isOpen: !isOpen });
        }}
      >
        <b aria-live="polite">{health.verdict}</b>{' '}
        <span className="hint">{isOpen ? 'Hide' : troubles === '' ? 'Details' : 'Next step and evidence'}</span>
      </summary>
      {isOpen && <Findings health={health} />}
    </details>
  );
}

function NoVerdict({ text }: { readonly text: string }) {
  return (
    <div className="verdict" data-verdict="unknown">
      <p className="verdict-line">{text}</p>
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
          {i === 0 && isRedacted && what !== findings[0]?.what && <h3>{what}</h3>}
          {i > 0 && <h3>Also: {what}</h3>}
          <Lines kind="remedy" name="Next step" lines={remedy} />
          <Lines kind="evidence" name="Evidence" lines={evidence} />
        </article>
      ))}
      <Lines kind="hint" name="Logged" lines={logged} />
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
