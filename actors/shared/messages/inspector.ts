/** The messages that the inspector accepts. */
import type { Drill, InspectionRequest } from '../../../common/api/inspection.js';
import type { InspectionStream } from '../../../transport/ports/client-api.js';
import type { Principal } from '../../../common/api/principal.js';

export interface DrillOrder {
  readonly type: 'drill';
  readonly drill: Drill;
  readonly for_ms: number;
  /** The member that the drill `start` starts. */
  readonly member: string;
  /** Gets a description of the drill's effect. */
  answer(effect: Promise<string>): void;
}

/** The sender has checked the client's permissions. */
export type InspectorMessage =
  | DrillOrder
  | {
      readonly type: 'opened';
      readonly stream: InspectionStream;
      readonly request: InspectionRequest;
      readonly principal: Principal;
    }
  /** The stream's client has gone. */
  | { readonly type: 'gone'; readonly stream: InspectionStream };

/** From the inspector: its first inspection has begun, or its last one has ended. */
export interface Inspected {
  readonly type: 'inspected';
  readonly isOn: boolean;
}
