/** A watch of the API server that never lists again, so that a missed change stays missed. */
import assert from 'node:assert/strict';
import type { Endpoint } from './endpoint.js';

export interface Resource {
  readonly metadata: { readonly name: string; readonly resourceVersion: string; readonly deletionTimestamp?: string };
}

export interface List extends Resource {
  readonly items: readonly Resource[];
}

/** Resolves once the watch has its first version. A later failure ends the run. */
export async function follow<T extends Resource>(
  api: Endpoint,
  path: string,
  receive: (type: string, resource: T) => void,
): Promise<void> {
  let version = Number((await api.call<List>('GET', path)).metadata.resourceVersion);
  const run = async (): Promise<never> => {
    for (;;) {
      const events = api.lines<{ type: string; object: T }>(`${path}?watch=1&resourceVersion=${version}`);
      for await (const { type, object } of events) {
        assert.notEqual(type, 'ERROR', `the watch of ${path} failed: ${JSON.stringify(object)}`);
        const next = Number(object.metadata.resourceVersion);
        assert.ok(next > version, `the watch of ${path} delivered version ${next} after ${version}`);
        version = next;
        receive(type, object);
      }
    }
  };
  void run();
}

export const versionsOf = (resources: Iterable<Resource>): Map<string, string> =>
  new Map([...resources].map(({ metadata }) => [metadata.name, metadata.resourceVersion]));
