/** A NATS link that exists before any server is reachable. Until then it behaves like a disconnected link. */
import type { Clock } from '../../common/base/clock.js';
import { type ClientLink, LinkError } from '../../transport/ports/link.js';
import { Backoff, failureOf, mayPass } from '../../transport/ports/reconnect-policy.js';
import { realRandom } from '../process/clock.js';

type Dial = () => Promise<ClientLink>;

/** A server's link carries the leases of its clients. */
async function dialUrgent(dial: Dial): Promise<ClientLink> {
  const link = await dial();
  link.markUrgent?.();
  return link;
}

/** Dials now, and again later if no server is there. `refused` is called once if a later server rejects us. */
export async function linkNowOrLater(
  dial: Dial,
  clock: Clock,
  refused: (reason: LinkError) => void,
): Promise<ClientLink> {
  try {
    return await dialUrgent(dial);
  } catch (error) {
    if (mayPass(error)) return linkLater(dial, clock, refused);
    throw error;
  }
}

/** Dials in the background. */
export function linkLater(dial: Dial, clock: Clock, refused: (reason: LinkError) => void): ClientLink {
  let link: ClientLink | null = null;
  let trouble: LinkError | undefined;
  let closed = false;
  const absent = (): LinkError =>
    closed
      ? new LinkError('closed', 'the connection was closed')
      : new LinkError('disconnected', 'not connected to a NATS server', { cause: trouble });

  const keepDialling = async (): Promise<void> => {
    const backoff = new Backoff(realRandom);
    while (!closed && link === null) {
      try {
        link = await dialUrgent(dial);
        if (closed) await link.close();
      } catch (error) {
        if (!(error instanceof LinkError)) throw error;
        if (!mayPass(error) && trouble === undefined) {
          trouble = error;
          refused(error);
        }
        await new Promise<void>((resolve) => void clock.setTimeout(resolve, backoff.next_ms(failureOf(error))));
      }
    }
  };
  void keepDialling();

  return {
    get max_payload() {
      return link?.max_payload ?? 0;
    },
    get connected() {
      return link?.connected ?? false;
    },
    get trouble() {
      return link === null ? trouble : link.trouble;
    },
    request: (...given) => link?.request(...given) ?? Promise.reject(absent()),
    requestMany: (...given) => link?.requestMany(...given) ?? Promise.reject(absent()),
    stream: (subject, body, headers, handlers) => {
      if (link !== null) return link.stream(subject, body, headers, handlers);
      let open = true;
      clock.soon(() => {
        if (open) handlers.ended(absent());
      });
      const close = (): void => {
        open = false;
      };
      return { close };
    },
    publish: (...sent) => link?.publish(...sent) ?? false,
    suspect: () => link?.suspect?.(),
    unserved: (...given) => link?.unserved?.(...given),
    check: () => link?.check?.() ?? Promise.reject(absent()),
    close: async () => {
      closed = true;
      await link?.close();
    },
  };
}
