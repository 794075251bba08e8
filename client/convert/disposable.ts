/** Makes handles work with `await using`. The reference below gives the types to programs whose `lib` lacks them. */
/// <reference lib="esnext.disposable" preserve="true" />

/** A handle that `await using` closes at the end of its block. */
export interface Closing {
  /** Called by `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Adds `dispose` to `handle`, or to a class's prototype. Where the runtime lacks `Symbol.asyncDispose`, it is defined
 * here: TypeScript's down-levelled code requires it, and esbuild's falls back on the same registered symbol.
 */
export function disposable<T extends object>(handle: T, dispose: (this: T) => Promise<void>): T & Closing {
  (Symbol as { asyncDispose?: symbol }).asyncDispose ??= Symbol.for('Symbol.asyncDispose');
  return Object.assign(handle, { [Symbol.asyncDispose]: dispose });
}
