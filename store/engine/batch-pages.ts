/** Converts a batch of writes to pages, or to one list. */
import type { EngineBatch, EngineWrite } from './ports.js';

export type BatchPages = Iterable<readonly EngineWrite[]> | AsyncIterable<readonly EngineWrite[]>;

export const pagesOfBatch = (batch: EngineBatch): BatchPages => (Symbol.asyncIterator in batch ? batch : [batch]);

export async function wholeBatch(batch: EngineBatch): Promise<readonly EngineWrite[]> {
  const pages: (readonly EngineWrite[])[] = [];
  for await (const page of pagesOfBatch(batch)) pages.push(page);
  return pages.flat();
}
