/** The messages from the inspector's server to its pages (`/feed`), and its responses to `/drill` and `/put`. */
import type { InspectionFrame } from '../common/api/inspection.js';
import type { ReplicaState } from '../common/api/replica-status.js';
import type { Diagnosis } from '../doctor/rules/examination.js';

export interface MemberShown {
  readonly name: string;
  /** True if it has reported recently; false if it is silent or dead. */
  readonly heard: boolean;
  /** Time since its last report. Null if it has not reported since a page was opened. */
  readonly silent_ms: number | null;
  /** Whether the member accepts drills. */
  readonly drill: boolean;
}

export interface ReplicaShown {
  readonly name: string;
  readonly state: ReplicaState;
  /** It did not respond to the last examination, so the other fields are from an earlier one. */
  readonly isSilent: boolean;
  /** The state in words. */
  readonly label: string;
  readonly note: string;
  readonly facts: Readonly<Record<string, string>>;
}

export interface ReplicasShown {
  /** The chart that all replicas run, as JSON. */
  readonly definition: string;
  readonly all: readonly ReplicaShown[];
}

export interface DiagnosisMessage {
  readonly kind: 'diagnosis';
  /** Without key prefixes, as the feed has no login. Null: the examination failed. */
  readonly diagnosis: Diagnosis | null;
  /** Why it failed; empty if it did not. */
  readonly error: string;
  /** Key prefixes were removed from the diagnosis. The call `/keys/findings` returns them. */
  readonly isRedacted: boolean;
  /** Fields were removed from its events. The call `/keys/events` returns them. */
  readonly areEventsRedacted?: boolean | undefined;
  readonly replicas?: ReplicasShown | undefined;
  /** Time since the examination began. */
  readonly age_ms: number;
}

/** The users that the inspector logs in as. A name is absent if none was given. */
export interface Caller {
  readonly user?: string | undefined;
  readonly natsUser?: string | undefined;
}

/** Why members cannot be inspected. */
export interface Trouble {
  /** Empty once the problem has ended. */
  readonly text: string;
  /** Absent if the problem is temporary, or if the diagnosis has the remedy. */
  readonly remedy?: string;
  /** The inspector has refused this page its feed. */
  readonly isForbidden?: true;
}

export type FeedMessage =
  /** Sent twice a second even if nothing has changed, so that a page notices when it has lost its server. */
  | {
      readonly kind: 'members';
      readonly cluster: string;
      readonly caller?: Caller;
      readonly members: readonly MemberShown[];
    }
  | { readonly kind: 'frame'; readonly frame: InspectionFrame }
  /** The number of frames that were not sent because the page was too slow. */
  | { readonly kind: 'skipped'; readonly frames: number }
  | DiagnosisMessage
  | ({ readonly kind: 'trouble' } & Trouble);

export interface Failure {
  readonly ok: false;
  readonly error: string;
  /** The command may have taken effect. */
  readonly isUnknown?: boolean;
}

export type DrillAnswer = { readonly ok: true; readonly said: string } | Failure;

/** An acknowledged put, with the log position by which it is traced in the feed. */
export interface PutDone {
  readonly ok: true;
  readonly key: string;
  readonly index: number;
  readonly term: number;
  readonly revision: number;
  /** The time from the request to its response, measured by the inspector's server. */
  readonly took_ms: number;
}
export type PutAnswer = PutDone | Failure;
