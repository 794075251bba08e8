/** The keyboard and the focus of an ARIA tree whose rows come and go while it is used. */
import { type KeyboardEvent, type RefObject, useEffect } from 'react';

const page_rows = 10;

const rowsIn = (tree: Element): readonly HTMLElement[] => [...tree.querySelectorAll<HTMLElement>('[role=treeitem]')];
const levelOf = (row: Element | undefined): number => Number(row?.getAttribute('aria-level'));

export const focusTree = (): void => document.querySelector<HTMLElement>('[role=treeitem]')?.focus();

export function onTreeKey(event: KeyboardEvent<HTMLElement>): void {
  if (event.altKey || event.ctrlKey || event.metaKey) return;
  const rows = rowsIn(event.currentTarget);
  const row = event.target as HTMLElement;
  const at = rows.indexOf(row);
  const expanded = row.getAttribute('aria-expanded');
  const move = (to: number): void => rows[Math.max(0, Math.min(rows.length - 1, to))]?.focus();
  const toParent = (): void =>
    rows
      .slice(0, at)
      .findLast((other) => levelOf(other) < levelOf(row))
      ?.focus();
  const actions: Readonly<Record<string, () => void>> = {
    ArrowDown: () => move(at + 1),
    ArrowUp: () => move(at - 1),
    PageDown: () => move(at + page_rows),
    PageUp: () => move(at - page_rows),
    Home: () => move(0),
    End: () => move(Infinity),
    ArrowRight: () => (expanded === 'false' ? row.click() : move(levelOf(rows[at + 1]) > levelOf(row) ? at + 1 : at)),
    ArrowLeft: () => (expanded === 'true' ? row.click() : toParent()),
    Enter: () => row.click(),
    ' ': () => row.click(),
  };
  const action = actions[event.key];
  if (action !== undefined) {
    event.preventDefault();
    action();
  } else if (event.key.length === 1) {
    const following = [...rows.slice(at + 1), ...rows.slice(0, at)];
    following.find((other) => other.textContent.toLowerCase().startsWith(event.key.toLowerCase()))?.focus();
  }
}

/** Keeps exactly one row in the tab order. When that row disappears, the one in its place takes over. */
export function useRovingFocus(ref: RefObject<HTMLElement | null>): void {
  useEffect(() => {
    const tree = ref.current;
    if (tree === null) return undefined;
    let current: HTMLElement | undefined;
    let at = 0;
    let hasFocus = false;
    const settle = (): void => {
      const rows = rowsIn(tree);
      if (!hasFocus) current = rows.find((row) => row.getAttribute('aria-selected') === 'true') ?? current;
      if (current?.isConnected !== true) {
        current = rows[Math.min(at, rows.length - 1)];
        if (hasFocus) current?.focus({ preventScroll: true });
      }
      at = current === undefined ? 0 : rows.indexOf(current);
      for (const row of rows) row.tabIndex = row === current ? 0 : -1;
    };
    const onFocus = ({ target }: Event): void => {
      const row = (target as Element).closest<HTMLElement>('[role=treeitem]');
      hasFocus = row !== null;
      if (row === null) return;
      current = row;
      settle();
    };
    const observer = new MutationObserver(settle);
    observer.observe(tree, { childList: true, subtree: true });
    document.addEventListener('focusin', onFocus);
    settle();
    return () => {
      observer.disconnect();
      document.removeEventListener('focusin', onFocus);
    };
  }, [ref]);
}
