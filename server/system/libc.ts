/** Calls the C library, for what Node.js lacks. It needs the optional package koffi. */
import { createRequire } from 'node:module';
import { getSystemErrorName } from 'node:util';

/** Throws if the function returns a negative number. */
type Call = (signature: string, ...values: readonly unknown[]) => number;

/** It loads without the thread pool, so it also works while the process exits. */
export function loadLibc(): Call {
  const koffi = createRequire(import.meta.url)('koffi') as typeof import('koffi');
  const libc = koffi.load(null);
  const functions = new Map<string, ReturnType<typeof libc.func>>();
  return (signature, ...values) => {
    const declared = functions.getOrInsertComputed(signature, () => libc.func(signature));
    const result = Number(declared(...values));
    if (result >= 0) return result;
    const code = getSystemErrorName(-koffi.errno());
    throw Object.assign(new Error(code), { code });
  };
}
