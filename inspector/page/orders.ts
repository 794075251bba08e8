/** Sends the user's commands to the inspector's server. */
import type { Drill } from '../../common/api/inspection.js';
import type { DrillAnswer, PutAnswer } from '../feed.js';

export const requestDrill = (
  fetcher: typeof fetch,
  member: string,
  drill: Drill,
  for_ms: number,
): Promise<DrillAnswer> => order(fetcher, 'drill', { member, drill, for_ms });

export const requestPut = (fetcher: typeof fetch): Promise<PutAnswer> => order(fetcher, 'put', {});

export async function order<Answer>(
  fetcher: typeof fetch,
  path: string,
  body: object,
  { signal }: { readonly signal?: AbortSignal } = {},
): Promise<Answer | { readonly ok: false; readonly error: string }> {
  try {
    const response = await fetcher(path, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'X-Quorate-Inspect': '1' },
      signal: signal ?? null,
      body: JSON.stringify(body),
    });
    return (await response.json()) as Answer;
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    return { ok: false, error: `cannot reach quorate inspect: ${why}` };
  }
}
