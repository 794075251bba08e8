/** A button that changes something, and does so once for a double click. */
import type { ComponentProps } from 'react';

/**
 * The second click of a double click is ignored, also if the first has put this button under the pointer. A busy button
 * is not `disabled`, so that it keeps the focus.
 */
export const ActionButton = ({
  isBusy,
  onClick,
  ...rest
}: ComponentProps<'button'> & { readonly isBusy?: boolean }) => (
  <button
    type="button"
    {...rest}
    aria-disabled={isBusy}
    onClick={(event) => (isBusy || event.detail > 1 ? event.preventDefault() : onClick?.(event))}
  />
);
