/**
 * Flow control for received data. Large messages get their windows in order of arrival, a few at a time: clients
 * interleave streams, so a hundred large calls would otherwise all be unfinished at once, and be refused.
 */
import { DEFAULT_WINDOW, windowFrame } from './frames.js';
import type { Sender } from './sender.js';

const CONNECTION_WINDOW = 16 * 1024 * 1024;

export class StreamWindow {
  open_bytes = DEFAULT_WINDOW;
  /** The outstanding bytes of a message that did not fit the window. */
  expected_bytes = 0;
  granted_bytes = 0;

  constructor(readonly id: number) {}

  get awaitsGrant(): boolean {
    return this.expected_bytes > 0 && this.granted_bytes === 0;
  }
}

export class ReceiveWindows {
  private readonly connection = new StreamWindow(0);
  private readonly waiting = new Set<StreamWindow>();
  private granted_bytes = 0;

  constructor(
    private readonly sender: Sender,
    private readonly granted_bytes_max: number,
  ) {}

  /** The connection's window reopens on arrival, so that a stream that is not read holds up no other. */
  arrived(bytes: number): void {
    this.connection.open_bytes -= bytes;
    if (this.connection.open_bytes < CONNECTION_WINDOW / 2) this.openTo(this.connection, CONNECTION_WINDOW);
  }

  /** False if the client has exceeded the stream's window. */
  consume(window: StreamWindow, bytes: number): boolean {
    window.open_bytes -= bytes;
    if (bytes < window.expected_bytes) window.expected_bytes -= bytes;
    else this.settle(window);
    return window.open_bytes >= 0;
  }

  /** The stream's handler has taken all that arrived. */
  reopen(window: StreamWindow): void {
    if (window.expected_bytes === 0 && window.open_bytes < DEFAULT_WINDOW / 2) this.openTo(window, DEFAULT_WINDOW);
  }

  expect(window: StreamWindow, bytes: number): void {
    if (bytes <= DEFAULT_WINDOW || window.expected_bytes > 0) return;
    window.expected_bytes = bytes;
    this.waiting.add(window);
    this.grant();
  }

  /** The stream expects nothing more. */
  settle(window: StreamWindow): void {
    if (window.expected_bytes === 0) return;
    this.waiting.delete(window);
    this.granted_bytes -= window.granted_bytes;
    window.expected_bytes = 0;
    window.granted_bytes = 0;
    this.grant();
  }

  private grant(): void {
    for (const window of this.waiting) {
      if (this.granted_bytes > 0 && this.granted_bytes + window.expected_bytes > this.granted_bytes_max) return;
      this.waiting.delete(window);
      window.granted_bytes = window.expected_bytes;
      this.granted_bytes += window.granted_bytes;
      this.openTo(window, window.expected_bytes);
    }
  }

  private openTo(window: StreamWindow, bytes: number): void {
    if (bytes <= window.open_bytes) return;
    this.sender.sendControl(windowFrame(window.id, bytes - window.open_bytes));
    window.open_bytes = bytes;
  }
}
