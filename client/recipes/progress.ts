/** The progress of a piece of work, 0 to 100 %, for everyone to follow. */
import { badRequest, QuorateError } from '../../common/api/errors.js';
import { shownNumber } from '../arguments/numbers.js';
import { SIGNAL_OPTION, callOptionsOf } from '../arguments/option-names.js';
import { checkOptions, optionsOf } from '../arguments/options.js';
import { anyStringOf, checkClient } from '../arguments/kinds.js';
import type { CallOptions, Client } from '../types.js';
import { mirror } from '../values/mirror.js';
import { openPresence, type PresenceOptions } from './presence.js';
import { RECORD_OPTIONS, recordDecoder, type RecordOptions, toJson, validOnly } from './records.js';
import { shutdownOf } from '../hidden.js';
import { Scope } from '../scope/scope.js';

/** One report of progress. */
export interface Progress {
  /** A whole number from 0 to 100. */
  readonly percent: number;
  readonly note: string;
}

/** The worker's side of a progress report. */
export interface WorkReporter {
  /** Reports progress. 100 finishes the work and is kept. Rejects if the progress goes backwards. */
  report(percent: number, note?: string, options?: CallOptions): Promise<void>;
  /** Gives up: the report is deleted, and followers get an error. */
  abandon(): Promise<void>;
}

/** Begins at 0 %. The report exists as long as the worker runs, and permanently once it is at 100 %. */
export async function startWork(client: Client, key: string, options: PresenceOptions = {}): Promise<WorkReporter> {
  checkClient('startWork', client, key);
  let last = 0;
  const presence = await openPresence(client, key, toJson({ percent: 0, note: '' }), options);
  return {
    report: async (percent, note, given) => {
      const call = callOptionsOf('report', given);
      if (!Number.isInteger(percent) || percent < last || percent > 100) {
        throw badRequest(
          `client: the progress is ${shownNumber(percent)}; it must be a whole number from ${last} to 100`,
        );
      }
      const record = toJson({ percent, note: anyStringOf('the note', note ?? '') });
      last = percent;
      if (percent < 100) return presence.update(record, call);
      const scope = Scope.ofCall(client, call).with({ line: key });
      const putForGood = () => scope.send(({ kv }, put) => kv.put(key, record, put));
      const { header } = await putForGood();
      await presence.leave();
      // An earlier report that arrived late has put the key on the lease again, with which it was then deleted.
      if (presence.mayHavePutAfter(header.revision)) await putForGood();
    },
    abandon: () => presence.leave(),
  };
}

/** Yields the progress until 100 %. Intermediate values may be skipped. Throws if the work ends unfinished. */
export async function* followWork(
  client: Client,
  key: string,
  signal?: AbortSignal,
  options: RecordOptions = {},
): AsyncGenerator<Progress> {
  checkClient('followWork', client, key);
  checkOptions('followWork', { signal }, SIGNAL_OPTION);
  options = optionsOf('followWork', options, RECORD_OPTIONS);
  let begun = false;
  const what = `the progress of ${JSON.stringify(String(key))}`;
  for await (const { changes } of mirror(client, { what, key, prefix: false, decode, signal })) {
    for (const { now } of changes) {
      if (now === undefined && begun) {
        // A client that closes withdraws its own reports.
        shutdownOf(client).signal.throwIfAborted();
        throw new QuorateError('Aborted', `quorate: the work ${key} was abandoned before it finished`);
      }
      const progress = validOnly(now, options)?.value;
      if (progress === undefined) continue;
      begun = true;
      yield progress;
      if (progress.percent === 100) return;
    }
  }
}

const decode = recordDecoder<Progress>((fields) => {
  const { percent, note = '' } = fields;
  if (typeof percent !== 'number' || percent < 0 || percent > 100) return '"percent" must be a number from 0 to 100';
  return typeof note === 'string' || note === null
    ? { ...fields, percent, note: note ?? '' }
    : '"note" must be a string';
});
