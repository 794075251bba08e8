/** The messages that the inspector accepts. */
import type { InspectionRequest } from '../../common/api/inspection.js';
import type { InspectionStream } from '../../transport/ports/client-api.js';
import type { Principal } from '../../common/api/principal.js';

export type InspectorMessage =
  | {
      readonly type: 'opened';
      readonly stream: InspectionStream;
      readonly request: InspectionRequest;
      readonly principal: Principal;
    }
  /** The stream's client has gone. */
  | { readonly type: 'gone'; readonly stream: InspectionStream }
  | { readonly type: 'failed'; readonly error: unknown };
