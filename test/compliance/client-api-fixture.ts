/** One implementation of the client API and a link to it, for the cases of one suite. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe } from 'node:test';
import { type Epoch, memberId } from '../../common/raft-types.js';
import { type ClientLink, type LinkMessage, LinkError } from '../../transport/ports/link.js';
import type { ClientApi, ClientApiHandlers } from '../../transport/ports/client-api.js';
import { uninspected } from '../model/uninspected.js';

/** Client APIs that links can reach. */
export interface ClientApiWorld {
  /** Not opened yet. */
  clientApi(): ClientApi;
  link(): Promise<ClientLink>;
  /** Receives what is published on a subject, from when this resolves on. */
  listen(subject: string, hear: (body: Uint8Array) => void): Promise<void>;
  readonly max_payload: number;
  readonly request_bytes_max: number;
  end(): Promise<void>;
}

export interface ClientApis {
  readonly world: ClientApiWorld;
  readonly link: ClientLink;
  /** A name that no case has had. */
  newCluster(): string;
  /** Opens a client API, which is closed after the case. Handlers that the case omits must not be called. */
  open(cluster: string, member: string, handlers: Partial<ClientApiHandlers>): Promise<ClientApi>;
  /** Tries again while nobody serves: interest takes a moment to be known. */
  readonly ask: (subject: string, body: Uint8Array, headers?: ReadonlyMap<string, string>) => Promise<LinkMessage>;
}

const NO_HEADERS: ReadonlyMap<string, string> = new Map();

const nobody: ClientApiHandlers = {
  ...uninspected,
  received: () => assert.fail('nobody asks'),
  watching: () => assert.fail('nobody watches'),
  link: () => undefined,
  refused: () => undefined,
  stats: () => ({}),
};

export function describeClientApis(
  title: string,
  begin: () => Promise<ClientApiWorld>,
  cases: (fixture: ClientApis) => void,
): void {
  describe(title, () => {
    let world: ClientApiWorld;
    let link: ClientLink;
    before(async () => {
      world = await begin();
      link = await world.link();
    });
    after(async () => {
      await link.close();
      await world.end();
    });

    let named = 0;
    let members = 0n;
    const opened: ClientApi[] = [];
    afterEach(() => Promise.all(opened.splice(0).map((clientApi) => clientApi.close())));

    cases({
      get world() {
        return world;
      },
      get link() {
        return link;
      },
      newCluster: () => `c${++named}`,
      open: async (cluster_name, name, handlers) => {
        const clientApi = world.clientApi();
        opened.push(clientApi);
        const member = { id: memberId(++members), name };
        await clientApi.open({ member, cluster_name, epoch: 1 as Epoch }, { ...nobody, ...handlers });
        return clientApi;
      },
      ask: async (subject, body, headers = NO_HEADERS) => {
        for (let attempt = 0; ; attempt++) {
          try {
            return await link.request(subject, body, headers, 5_000);
          } catch (error) {
            if (!(error instanceof LinkError) || error.reason !== 'noResponders' || attempt === 200) throw error;
            await new Promise((resolve) => setImmediate(resolve));
          }
        }
      },
    });
  });
}
