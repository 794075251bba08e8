/** Sends messages to a node's actors, and routes each of Raft's effects to the actors that carry it out. */
import type { EventObject } from 'xstate';
import { invariant, unreachable } from '../../../common/base/invariant.js';
import type { Effect, EffectOf, Envelope, ProposalId } from '../../../common/raft-types.js';
import type { Address, MessagesByActor } from './addresses.js';

/** The part of XState's actor system that is needed to send messages and to read views. */
export interface System {
  get(address: string): { send(message: EventObject): void; getSnapshot?(): unknown } | undefined;
}

/** Sends a message. Throws if the actor is missing, where XState would silently deliver it to the sender. */
export function post<A extends Address>(system: System, to: A, message: MessagesByActor[A]): void {
  const actor = system.get(to);
  invariant(actor !== undefined, 'the receiving actor is running', { to, message: message.type });
  actor.send(message);
}

/** Sends the result of asynchronous work, or drops it if the actor has stopped meanwhile. */
export function postIfOpen<A extends Address>(system: System, to: A, message: MessagesByActor[A]): void {
  system.get(to)?.send(message);
}

/** Turns an asynchronous failure into a message, so that the actor stops with that error. */
export const failIn =
  (system: System, actor: Exclude<Address, 'raft' | 'state' | 'node'>, during: string) =>
  (error: unknown): void =>
    system.get(actor)?.send({ type: 'failed', error, during } as EventObject);

/** All membership changes share this proposal id, because only one is proposed at a time. No write uses it. */
export const CHANGE_PROPOSAL = -1 as ProposalId;

/** Sends Raft's messages to the peers actor. Messages that are addressed to this member then go back to Raft. */
export function deliver(system: System, envelopes: readonly Envelope[]): void {
  const messages = envelopes.filter((envelope) => envelope.to !== 'self');
  if (messages.length > 0) post(system, 'peers', { type: 'send', messages });
  for (const { to, message } of envelopes) if (to === 'self') post(system, 'raft', message);
}

/** `requests` is told last, so that the other actors are ready for the first request. */
function postToLeaderActors(system: System, effect: EffectOf<'startServing' | 'stopServing'>): void {
  for (const to of ['leaseTicker', 'coordination', 'eventFeed', 'members', 'requests'] as const)
    post(system, to, effect);
}

/** Sends a Raft effect to the actors that carry it out. */
export function dispatch(system: System, effect: Effect): void {
  switch (effect.type) {
    case 'persist':
    case 'trimLog':
      return post(system, 'log', effect);
    case 'send':
      return deliver(system, effect.messages);
    case 'apply':
      return post(system, 'apply', effect);
    case 'confirmAppended':
      post(system, 'requests', effect);
      if (effect.ids[0] === CHANGE_PROPOSAL) post(system, 'members', effect);
      return;
    case 'rejectProposals':
      return post(system, effect.ids[0] === CHANGE_PROPOSAL ? 'members' : 'requests', effect);
    case 'answerRead':
    case 'cancelReads':
      return post(system, 'requests', effect);
    case 'startServing':
      post(system, 'apply', effect);
      return postToLeaderActors(system, effect);
    case 'stopServing':
      return postToLeaderActors(system, effect);
    case 'reportStatus':
      post(system, 'requests', effect);
      post(system, 'peers', effect);
      post(system, 'watchHub', effect);
      post(system, 'leaseTicker', effect);
      post(system, 'hashCheck', effect);
      post(system, 'backupSchedule', effect);
      return post(system, 'compactor', effect);
    case 'prepareSnapshot':
    case 'dropSnapshot':
    case 'fetchSnapshot':
    case 'abandonSnapshot':
      return post(system, 'snapshot', effect);
    case 'leaveCluster':
      return post(system, 'node', { type: 'retired' });
    default:
      return unreachable(effect);
  }
}
