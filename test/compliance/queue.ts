/** A list that can be waited for. */
import { Changes } from '../support/until.js';
export function queue<T>() {
  const items: T[] = [];
  const changes = new Changes();
  return {
    add: (item: T): void => {
      items.push(item);
      changes.announce();
    },
    next: async (): Promise<T> => {
      await changes.until('the next item arrives', () => items.length > 0);
      return items.shift() as T;
    },
  };
}
