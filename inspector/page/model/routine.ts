/** Separates a frame's routine messages from the others: ticks, heartbeats, health checks, and what they cause. */
import type { EventReport, InspectionFrame, PeerMessageReport } from '../../../common/api/inspection.js';

interface Placed {
  readonly report: EventReport | PeerMessageReport;
  /** Its position among the events of its frame. */
  readonly position: number;
}

/** The fields that show whether a message is routine. */
interface Content {
  readonly type?: string;
  readonly id?: unknown;
  readonly messages?: readonly { readonly message?: Content }[];
  readonly requests?: readonly { readonly request?: { readonly op?: string; readonly body?: object } }[];
  readonly request?: Content;
}

export const messagesIn = ({ events }: InspectionFrame): readonly Placed[] =>
  events.flatMap((report, position) =>
    report.type === '@xstate.event' || report.type === 'quorate.letter' ? [{ report, position }] : [],
  );

/** Most frames of an idle cluster have only routine messages. Each is searched once, and then skipped at no cost. */
const eventful = new WeakMap<InspectionFrame, readonly Placed[]>();

export function eventfulIn(frame: InspectionFrame): readonly Placed[] {
  return eventful.getOrInsertComputed(frame, () => withoutRoutine(messagesIn(frame)));
}

const contentOf = ({ report }: Placed): Content => (report.type === 'quorate.letter' ? report.message : report.event);

/** A health check reads like any client. These steps of a read count as routine if their frame has nothing else. */
const steps_of_read = /^(flush|clientRead|answerRead)$/;

function withoutRoutine(all: readonly Placed[]): readonly Placed[] {
  const rest = all.filter((placed) => !isRoutine(contentOf(placed)));
  return rest.every((placed) => steps_of_read.test(contentOf(placed).type ?? '')) ? [] : rest;
}

/** Ticks cause `waiting` and the gossip of `addresses` and `progress`. Health checks cause the last four. */
const routine_types =
  /^(heartbeat|xstate\.|link\.|(tick|waiting|addresses|progress|times|sample|report|waitingLeases)$)/;

function isRoutine({ type = '', id, messages, requests, request }: Content): boolean {
  if (type === 'send' && messages) return messages.every(({ message }) => isRoutine(message ?? {}));
  if (type === 'arrived' && requests) return requests.every((each) => isHealthCheck(each.request ?? {}));
  // With this id, a follower says each second that it has watchers.
  if (type.startsWith('readIndex')) return id === 0;
  // A client acknowledges each heartbeat of its watch stream.
  if (type === 'received') return request?.type === 'acknowledge';
  return routine_types.test(type);
}

/** The requests of `doctor`, which the inspector itself sends every two seconds. */
function isHealthCheck({ op = '', body = {} }: { readonly op?: string; readonly body?: object }): boolean {
  if (op === 'kv.range') return 'key' in body && body.key === '\0' && 'range_end' in body && body.range_end === '';
  return /^(maintenance\.(status|report|usage|traffic)|cluster\.list)$/.test(op);
}
