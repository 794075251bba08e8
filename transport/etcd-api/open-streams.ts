/** Tracks open streams, so that a closing server can end them with an error after which clients reconnect. */
import type { QuorateError } from '../../common/api/errors.js';
import { type Service, type Streaming, type StreamMethod, whenClosed, wrapMethods } from './service-types.js';

export interface OpenStreams {
  /** Wraps a service so that its streams are tracked. */
  follow(service: Service): Service;
  /** Ends those that are open, and each that is opened from now on. */
  end(error: QuorateError): void;
}

export function createOpenStreams(): OpenStreams {
  const open = new Set<Streaming>();
  let ended: QuorateError | null = null;
  const followed =
    (method: StreamMethod): StreamMethod =>
    (streaming) => {
      const listener = method(streaming);
      open.add(streaming);
      // Deferred until the caller has the listener.
      if (ended !== null) queueMicrotask(() => streaming.end(ended ?? undefined));
      return whenClosed(listener, () => open.delete(streaming));
    };
  return {
    follow: (service) => wrapMethods(service, (method) => method, followed),
    end: (error) => {
      ended = error;
      for (const streaming of [...open]) streaming.end(error);
    },
  };
}
