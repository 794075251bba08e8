/** The replicas that have responded while a page was open. A silent one stays listed, so that its loss is visible. */
import type { ReplicaStatus } from '../common/api/replica-status.js';
import { sizeText } from '../common/text/amounts.js';
import { durationText } from '../common/text/durations.js';
import { serviceText, stateText } from '../doctor/rules/replica-rules.js';
import { replicaMachine } from '../machines/replica/replica.machine.js';
import type { ReplicaShown, ReplicasShown } from './feed.js';

const KNOWN_MAX = 1_000;
const definition = JSON.stringify(replicaMachine.config);

export class KnownReplicas {
  private readonly known = new Map<string, { readonly status: ReplicaStatus; readonly at_ms: number }>();

  /** Records the responses of one examination. Returns undefined while no replica is known. */
  update(answers: readonly ReplicaStatus[], now_ms: number): ReplicasShown | undefined {
    for (const status of answers) {
      if (this.known.has(status.name) || this.known.size < KNOWN_MAX)
        this.known.set(status.name, { status, at_ms: now_ms });
    }
    const all = [...this.known.values()].map(({ status, at_ms }) => shown(status, now_ms - at_ms));
    all.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
    return all.length === 0 ? undefined : { definition, all };
  }

  forget(): void {
    this.known.clear();
  }
}

/** [safety] The feed has no login, so it gets neither the prefixes nor the reason, which may name them. */
function shown(status: ReplicaStatus, silent_ms: number): ReplicaShown {
  const { name, state, age_ms } = status;
  const isSilent = silent_ms > 0;
  return {
    name,
    state,
    isSilent,
    label: stateText(state),
    note: isSilent ? `Last seen ${durationText(silent_ms)} ago` : `It ${serviceText(status)}.`,
    facts: {
      revision: String(status.revision),
      age: age_ms === null || isSilent ? 'unknown' : durationText(age_ms),
      keys: String(status.keys),
      'db size': sizeText(status.db_size),
      watchers: String(status.watchers),
    },
  };
}
