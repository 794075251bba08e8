/** The banner with the verdict of `quoratectl doctor`. It unfolds to the findings. */
import { useEffect, useState } from 'react';
import type { Diagnosis, Finding } from '../../../../machines/doctor/examination.js';
import { call } from '../keys/live.js';
import type { View } from '../view.js';

export function Verdict({ view: { file, isLive, health } }: { readonly view: View }) {
  // Kept here, so that the findings stay unfolded while the health is unknown for a moment.
  const [isOpen, setOpen] = useState(false);
  if (file !== null) return <NoVerdict text="A recording has no verdict." />;
  if (!isLive) return <NoVerdict text="This is an earlier moment. Go back to live for the verdict." />;
  if (health.state === 'unknown') return <NoVerdict text={`Health unknown: ${health.reason}`} />;
  const { verdict, findings } = health.diagnosis;
  return (
    <details
      className="verdict"
      data-verdict={health.state}
      open={isOpen}
      onToggle={({ currentTarget }) => setOpen(currentTarget.open)}
    >
      <summary className="verdict-line">
        <b aria-live="polite">{verdict}</b>{' '}
        <span className="hint">{findings.length === 0 ? 'Details' : 'Evidence and remedy'}</span>
      </summary>
      {isOpen && <Findings diagnosis={health.diagnosis} isRedacted={health.isRedacted} />}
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

function Findings({ diagnosis, isRedacted }: { readonly diagnosis: Diagnosis; readonly isRedacted: boolean }) {
  const [withPrefixes, setWithPrefixes] = useState<readonly Finding[] | null>(null);
  useEffect(() => {
    if (!isRedacted) return undefined;
    let isWanted = true;
    void call('findings', {}).then((answer) => isWanted && setWithPrefixes(answer.ok ? answer.result : null));
    return () => void (isWanted = false);
  }, [diagnosis, isRedacted]);
  const findings = (isRedacted ? withPrefixes : null) ?? diagnosis.findings;
  return (
    <div className="findings" role="group" aria-label="Findings" tabIndex={0}>
      {findings.map(({ kind, severity, what, evidence, remedy }, i) => (
        <article key={i} className="panel" data-finding={kind} data-severity={severity}>
          <h3>{what}</h3>
          <dl>
            <Lines name="Evidence" lines={evidence} />
            <Lines name="Remedy" lines={remedy} />
          </dl>
        </article>
      ))}
      <p className="hint">{diagnosis.facts.join('; ')}</p>
    </div>
  );
}

function Lines({ name, lines }: { readonly name: string; readonly lines: readonly string[] }) {
  return (
    <>
      {lines.length > 0 && <dt>{name}</dt>}
      {lines.map((line, i) => (
        <dd key={i}>{line}</dd>
      ))}
    </>
  );
}
