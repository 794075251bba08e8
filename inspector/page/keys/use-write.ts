/** Sends one write at a time, and remembers why the last one failed. */
import { useState } from 'react';
import type { KeyFailure, RequestOf, WriteOutcome } from '../../keys/protocol.js';
import { call, pollNow } from './live.js';

interface WriteState {
  readonly isBusy?: boolean;
  readonly conflict?: WriteOutcome;
  readonly failure?: KeyFailure;
}

export function useWrite(done: (outcome: WriteOutcome) => void) {
  const [state, setState] = useState<WriteState>({});
  const write = <Name extends 'put' | 'delete' | 'undo'>(name: Name, request: RequestOf<Name>): void => {
    if (state.isBusy) return;
    setState({ ...state, isBusy: true });
    void call(name, request).then((answer) => {
      pollNow();
      if (!answer.ok) setState({ failure: answer });
      else if (answer.result.written) done(answer.result);
      else setState({ conflict: answer.result });
    });
  };
  return { ...state, write };
}
