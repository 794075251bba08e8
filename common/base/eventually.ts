/** Work that is synchronous until it has to wait: it makes a promise only then. It may throw or reject. */

export type Eventually<T> = T | Promise<T>;

export const after = <A, B>(first: Eventually<A>, next: (value: A) => Eventually<B>): Eventually<B> =>
  first instanceof Promise ? first.then(next) : next(first);

/** Begins with an item only when the one before it is done. */
export function mapInOrder<T, R>(
  items: readonly T[],
  map: (item: T) => Eventually<R>,
  results: R[] = [],
): Eventually<R[]> {
  while (results.length < items.length) {
    const result = map(items[results.length] as T);
    if (result instanceof Promise)
      return result.then((value) => results.push(value)).then(() => mapInOrder(items, map, results));
    results.push(result);
  }
  return results;
}
