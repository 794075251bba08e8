/** The client API's inspection and fault injection handlers, for tests that use neither. */
import type { ClientApiHandlers } from '../../transport/ports/client-api.js';

const nobody = (): never => {
  throw new Error('nobody inspects here');
};

export const uninspected: Pick<ClientApiHandlers, 'inspecting' | 'drills' | 'drill'> = {
  inspecting: nobody,
  drills: false,
  drill: nobody,
};
