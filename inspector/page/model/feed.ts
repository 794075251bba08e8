/** Parses the messages of `/feed` and the lines of a recorded file. */
import type { FeedMessage } from '../../feed.js';
import type { Inspected, InspectionFrame, MemberSummaryReport } from '../../../common/api/inspection.js';

export function readMessage(text: string): FeedMessage {
  const message = JSON.parse(text) as FeedMessage | null;
  if (typeof message !== 'object' || message === null || !('kind' in message)) {
    throw new Error(`invalid feed message: expected an object with a "kind", got ${text.slice(0, 80)}`);
  }
  return message;
}

/** Parses one line of a recorded file. An error names the line, counted from 1. */
export function readRecordedLine(line: string, number: number): InspectionFrame {
  const refuse = (why: string): never => {
    throw new Error(`Invalid recording: line ${number} ${why}`);
  };
  let read: unknown;
  try {
    read = JSON.parse(line);
  } catch {
    return refuse(`is not JSON: "${line.slice(0, 40)}"`);
  }
  const frame = read as Partial<InspectionFrame> | null;
  if (typeof frame !== 'object' || frame === null) return refuse('is not an object');
  if (typeof frame.member !== 'string') return refuse('has no "member"');
  if (typeof frame.at_ms !== 'number' || typeof frame.number !== 'number')
    return refuse('has no "at_ms" or no "number"');
  if (!Array.isArray(frame.events)) return refuse('has no "events" array');
  return { ...(frame as InspectionFrame), events: frame.events.map(completed) };
}

/** The summaries of an old recording lack some fields. */
function completed(event: Inspected): Inspected {
  if (event?.type !== 'quorate.standing') return event;
  const lacking = { client_requests: event.requests, id: '', nats_server: null, sent: {}, actors: {} };
  const peers = (event as Partial<MemberSummaryReport>).peers ?? [];
  const peerLacks = { id: '', responsive: true, round_trip_ms: 0 };
  return { ...lacking, ...event, peers: peers.map((peer) => ({ ...peerLacks, ...peer })) };
}
