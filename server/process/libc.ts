/** Calls the C library, for what Node.js lacks. It needs the optional package koffi. */
import { getSystemErrorName } from 'node:util';

/** Throws if the function returns a negative number. */
type Call = (signature: string, ...values: readonly unknown[]) => number;

export async function loadLibc(): Promise<Call> {
  const { default: koffi } = await import('koffi');
  const libc = koffi.load(null);
  return (signature, ...values) => {
    const result = Number(libc.func(signature)(...values));
    if (result < 0) throw new Error(getSystemErrorName(-koffi.errno()));
    return result;
  };
}
