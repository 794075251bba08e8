/** Sends the user's commands to the inspector's server. */
import type { Drill } from '../../common/api/inspection.js';
import type { DrillAnswer, Failure, PutAnswer } from '../feed.js';

export const requestDrill = (
  fetcher: typeof fetch,
  member: string,
  drill: Drill,
  for_ms: number,
): Promise<DrillAnswer> => order(fetcher, 'drill', { member, drill, for_ms });

export const requestPut = (fetcher: typeof fetch): Promise<PutAnswer> => order(fetcher, 'put', {});

/** Without a response of the server's own, as when a proxy gives up, the command may still have reached it. */
export async function order<Answer>(
  fetcher: typeof fetch,
  path: string,
  body: object,
  { signal }: { readonly signal?: AbortSignal } = {},
): Promise<Answer | Failure> {
  try {
    const response = await fetcher(path, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'X-Quorate-Inspect': '1' },
      signal: signal ?? null,
      body: JSON.stringify(body),
    });
    const answer = (await response.json().catch(() => null)) as { readonly ok?: unknown } | null;
    if (typeof answer?.ok !== 'boolean') throw new Error(`an unexpected response with status ${response.status}`);
    return answer as Answer;
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    return { ok: false, error: `cannot reach quorate inspect: ${why}`, isUnknown: true };
  }
}
