/** The recipes that have a holder object, behind one interface. */
import * as quorate from '../../../client/index.js';

export interface AnyHolder {
  enter(options?: quorate.WaitOptions, value?: string): Promise<number>;
  leave(...given: unknown[]): Promise<void>;
  dispose(): Promise<void>;
  guard(): quorate.Comparison;
  state(): { readonly key: string | undefined; readonly token: number | undefined; readonly held: boolean };
}

const ofLock = (lock: quorate.Lock): AnyHolder => ({
  enter: (options) => lock.lock(options),
  leave: (...given) => lock.unlock(...(given as [])),
  dispose: () => lock[Symbol.asyncDispose](),
  guard: () => lock.isOwner(),
  state: () => ({ key: lock.key, token: lock.fencingToken, held: lock.held }),
});

export const ofElection = (election: quorate.Election): AnyHolder => ({
  enter: (options, value = '') => election.campaign(value, options),
  leave: (...given) => election.resign(...(given as [])),
  dispose: () => election[Symbol.asyncDispose](),
  guard: () => election.isLeader(),
  state: () => ({ key: election.key, token: election.fencingToken, held: election.leading }),
});

/** The first word of a row's name is the function that the client exports. */
export const HOLDERS = {
  createMutex: (session, name) => ofLock(quorate.createMutex(session, name)),
  'createRwMutex read': (session, name) => ofLock(quorate.createRwMutex(session, name).read),
  'createRwMutex write': (session, name) => ofLock(quorate.createRwMutex(session, name).write),
  'createSemaphore of 1': (session, name) => ofLock(quorate.createSemaphore(session, name, 1)),
  'createSemaphore of 2': (session, name) => ofLock(quorate.createSemaphore(session, name, 2)),
  createElection: (session, name) => ofElection(quorate.createElection(session, name)),
} satisfies Record<string, (session: quorate.Session, name: string) => AnyHolder>;

export const recipesOf = (rows: object): string[] => [
  ...new Set(Object.keys(rows).map((name) => name.split(' ')[0] ?? name)),
];
