/** The rules that a frame must meet whatever the state of its connection. Each check throws a ConnectionError. */
import {
  Code,
  ConnectionError,
  Flag,
  type Frame,
  FRAME_BYTES_MAX,
  protocolError,
  Setting,
  Type,
  UINT31_MAX,
} from './frames.js';

export const nameOf = ({ type }: Frame): string => Object.keys(Type)[type] ?? `a frame of type ${type}`;

export function checkFrame(frame: Frame): void {
  const length = frame.to - frame.from;
  switch (frame.type) {
    case Type.DATA:
    case Type.HEADERS:
    case Type.CONTINUATION:
      return requireStream(frame);
    case Type.PRIORITY:
      requireStream(frame);
      return requireLength(frame, length === 5, '5');
    case Type.RST_STREAM:
      requireStream(frame);
      return requireLength(frame, length === 4, '4');
    case Type.SETTINGS:
      requireNoStream(frame);
      if (frame.flags & Flag.ACK) return requireLength(frame, length === 0, '0 with ACK');
      return requireLength(frame, length % 6 === 0, 'a multiple of 6');
    case Type.PUSH_PROMISE:
      throw protocolError('a client must not send PUSH_PROMISE');
    case Type.PING:
      requireNoStream(frame);
      return requireLength(frame, length === 8, '8');
    case Type.GOAWAY:
      requireNoStream(frame);
      return requireLength(frame, length >= 8, 'at least 8');
    case Type.WINDOW_UPDATE:
      return requireLength(frame, length === 4, '4');
  }
}

function requireStream(frame: Frame): void {
  if (frame.id === 0) throw protocolError(`${nameOf(frame)} is on stream 0; it must name a stream`);
}

function requireNoStream(frame: Frame): void {
  if (frame.id !== 0) throw protocolError(`${nameOf(frame)} is on stream ${frame.id}; it must be on stream 0`);
}

function requireLength(frame: Frame, isRight: boolean, right: string): void {
  if (isRight) return;
  const message = `${nameOf(frame)} has ${frame.to - frame.from} bytes; it must have ${right}`;
  throw new ConnectionError(Code.FRAME_SIZE_ERROR, message);
}

export function stripPadding(frame: Frame): void {
  if (!(frame.flags & Flag.PADDED)) return;
  requireLength(frame, frame.to > frame.from, 'at least 1 with PADDED');
  const padding = frame.bytes.readUInt8(frame.from);
  frame.from++;
  const left = frame.to - frame.from;
  if (padding > left) throw protocolError(`${nameOf(frame)} has ${padding} bytes of padding; at most ${left} fit`);
  frame.to -= padding;
}

/** Priorities are checked and then ignored. */
export function stripPriority(frame: Frame): void {
  requireLength(frame, frame.to - frame.from >= 5, 'at least 5 with PRIORITY');
  const parent = frame.bytes.readUInt32BE(frame.from) & UINT31_MAX;
  if (parent === frame.id) throw protocolError(`stream ${frame.id} must not depend on itself`);
  frame.from += 5;
}

export function checkSetting(setting: number, value: number): void {
  if (setting === Setting.ENABLE_PUSH && value > 1) throw protocolError(`ENABLE_PUSH is ${value}; it must be 0 or 1`);
  if (setting === Setting.INITIAL_WINDOW_SIZE) checkWindow(value);
  if (setting === Setting.MAX_FRAME_SIZE && (value < FRAME_BYTES_MAX || value >= 2 ** 24)) {
    throw protocolError(`MAX_FRAME_SIZE is ${value}; it must be from ${FRAME_BYTES_MAX} to ${2 ** 24 - 1}`);
  }
}

export function checkWindow(bytes: number): void {
  if (bytes <= UINT31_MAX) return;
  throw new ConnectionError(Code.FLOW_CONTROL_ERROR, `a window has ${bytes} bytes; the limit is ${UINT31_MAX}`);
}
