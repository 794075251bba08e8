/** Changes a real part in a few places, for a test. */
import assert from 'node:assert/strict';

/** An object with some methods replaced; the others keep their `this`. Its fields are those of the original. */
export function replace<T extends object>(original: T, changes: Partial<T>): T {
  const result = Object.defineProperties({}, Object.getOwnPropertyDescriptors(changes)) as T;
  for (let part: object = original; part !== Object.prototype; part = Object.getPrototypeOf(part) as object) {
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(part))) {
      if (Object.hasOwn(result, name) || name === 'constructor') continue;
      if (typeof value === 'function')
        Object.defineProperty(result, name, { value: (value as () => unknown).bind(original) });
      else
        Object.defineProperty(result, name, {
          get: () => original[name as keyof T],
          set: (given) => void Reflect.set(original, name, given),
        });
    }
  }
  return result;
}

/** A stand-in that has only these members. Any other is a method that throws, so the interface may grow. */
export const only = <T extends object>(some: NoInfer<Partial<T>>): T =>
  new Proxy(some as T, {
    // With a `then`, it would be taken for a promise.
    get: (target, name) =>
      name in target || name === 'then' || typeof name === 'symbol'
        ? target[name as keyof T]
        : () => assert.fail(`the test did not expect ${name}`),
  });
