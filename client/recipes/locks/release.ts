/** The call that gives up a hold. Its caller can stop waiting for it, but a key that stays would block the others. */
import { isAnyError } from '../../../common/base/realms.js';
import { optionsOf } from '../../arguments/options.js';
import { Scope } from '../../scope/scope.js';
import { unlessAborted, WAIT_OPTIONS, type WaitOptions } from '../../connection/wait.js';
import type { Client } from '../../types.js';

/** Gives up a hold, and outlasts an outage for as long as the session does. */
export interface Release {
  /** The options end only the wait. The release goes on after that, so do not call it again. */
  (options: WaitOptions): Promise<void>;
  /** In this form, it can be passed as a listener. */
  (): Promise<void>;
}

/** Checks the options, and returns the wait that they limit. Any other argument is that of a listener. */
export function releaseWaitOf(client: Client, callName: string, given: unknown) {
  const hasOption = Object.keys(WAIT_OPTIONS).some((name) => Object.hasOwn(Object(given) as object, name));
  const options = hasOption && !isAnyError(given) ? optionsOf(callName, given as WaitOptions, WAIT_OPTIONS) : {};
  return <T>(releasing: Promise<T>): Promise<T> =>
    Scope.ofWait(client, `${callName} goes on, but has not ended`, options, ({ signal }) =>
      unlessAborted(releasing, signal),
    );
}
