/** Opens the watch streams of a node's etcd API at that node. Requests and events pass as objects. */
import { errorOf } from '../../common/api/errors.js';
import { eventsBytes } from '../../common/api/sizes.js';
import type { WatchMessage } from '../../common/api/watch-types.js';
import type { Clock } from '../../common/base/clock.js';
import { InvariantError } from '../../common/base/invariant.js';
import type { WatchListener, WatchStream } from '../../transport/ports/client-api.js';
import type { OwnNode } from '../../transport/ports/own-node.js';
import { memberSubject } from '../../transport/subjects.js';
import type { ConnectionState, LocalMember, WatchSession } from '../../client/internal.js';
import { atOwnNode } from './certified-callers.js';
import type { CheckPermission } from './permissions.js';

/** Bytes that each message or event adds to the stream's flow-control window, on top of its keys and values. */
const OVERHEAD_BYTES = 64;

interface Watched extends Pick<OwnNode, 'watch'> {
  status(): { readonly isReady: boolean; readonly term?: number } | null;
}

export function ownWatches(
  { clock, cluster }: Pick<ConnectionState, 'clock' | 'cluster'>,
  node: Watched,
  name: string,
  check: CheckPermission,
): LocalMember {
  return {
    name,
    isReady: () => node.status()?.isReady === true,
    leaderTerm: () => {
      const status = node.status();
      return status?.isReady ? status.term : undefined;
    },
    openStream: (opening, principal, to) => {
      let listener: WatchListener | undefined;
      const session: WatchSession = {
        subject: null,
        member: name,
        send: (request, by) => {
          listener?.received(request, atOwnNode(by));
          return true;
        },
      };
      const stream = streamTo(clock, (message, bytes) => to.message(message, bytes, session), to.rejected);
      void Promise.resolve(check(memberSubject(cluster, name, 'watch.create'))).then((refusal) => {
        if (!stream.isOpen) return;
        if (refusal !== null) to.ended(refusal);
        else if (node.status() === null) to.rejected(errorOf('NoLeader'));
        else listener = node.watch(stream, opening, atOwnNode(principal));
      });
      return {
        close: () => {
          stream.close();
          listener?.gone();
        },
      };
    },
  };
}

/** Delivers in a later turn, so that no code of the receiver runs on the watch hub's stack. */
function streamTo(
  clock: Clock,
  receive: (message: WatchMessage, bytes: number) => void,
  refused: WatchStream['refuse'],
): WatchStream {
  const stream = {
    isOpen: true as boolean,
    isCongested: false,
    send: (message: WatchMessage): number => {
      if (!stream.isOpen) return 0;
      let bytes = OVERHEAD_BYTES;
      for (const { events } of message.responses) bytes += eventsBytes(events) + OVERHEAD_BYTES * events.length;
      clock.soon(() => receive(message, bytes));
      return bytes;
    },
    beginResponse: (): never => {
      throw new InvariantError('unexpected unfragmented response: local watchers always accept fragments', {});
    },
    refuse: (error) => clock.soon(() => refused(error)),
    close: (): void => {
      stream.isOpen = false;
    },
  } satisfies WatchStream;
  return stream;
}
