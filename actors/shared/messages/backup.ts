/** The messages that the backup actor accepts. */
import type { RequestBody, ResultBody } from '../../../common/operations/registry.js';
import type { ExportResult } from '../../../store/ports.js';

export type Respond<T> = (outcome: Promise<T>) => void;

export type BackupMessage =
  /** The steps of a client's download. The reply to `begin` is its id. */
  | { readonly type: 'begin'; readonly reply: Respond<string> }
  | {
      readonly type: 'read';
      readonly request: RequestBody<'snapshot.read'>;
      readonly reply: Respond<ResultBody<'snapshot.read'>>;
    }
  | { readonly type: 'end'; readonly id: string; readonly reply: Respond<void> }
  | { readonly type: 'write'; readonly path: string; readonly reply: Respond<WrittenBackup> };

export interface WrittenBackup extends ExportResult {
  /** The wall clock just after the copy began. The file has no later change. */
  readonly taken_ms: number;
}
