/** The message by which time reaches the actors. */

export interface Tick {
  readonly type: 'tick';
  readonly now_ms: number;
}
