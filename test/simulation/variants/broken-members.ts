/** Ways to break one part of the membership code. */
import { assign } from 'xstate';
import type { NodePorts } from '../../../actors/shared/ports.js';
import { findMember, membersOf } from '../../../common/api/members.js';
import type { Configuration, Member, MemberId, PeerMessage } from '../../../common/raft-types.js';
import { changeMachine } from '../../../machines/members/change.machine.js';
import { type ChangeProposal, decide, type Decision } from '../../../machines/members/policy.js';
import type { Intent, View } from '../../../machines/members/types.js';
import { replace } from '../../model/replace.js';
import type { ClusterTwist } from '../engine/cluster.js';

export const deciding =
  (policy: (view: View, intent: Intent) => Decision): ClusterTwist =>
  () => ({
    change: changeMachine.provide({
      actions: {
        decide: assign(({ context, event }) =>
          event.type === 'observed' ? { decision: policy(event.view, context.intent) } : {},
        ),
      },
    }),
  });

/** The real policy, given a false view. */
export const seeing = (alter: (view: View) => Partial<View>): ClusterTwist =>
  deciding((view, intent) => decide({ ...view, ...alter(view) }, intent));

export const seeingLearners = (alter: (learner: Member) => Member): ClusterTwist =>
  seeing(({ configuration }) => ({ configuration: { ...configuration, learners: configuration.learners.map(alter) } }));

/** The real policy, with its proposal altered. */
export const proposing = (alter: (proposal: ChangeProposal) => Partial<ChangeProposal>): ClusterTwist =>
  deciding((view, intent) => {
    const decision = decide(view, intent);
    if (decision.type !== 'append') return decision;
    return { ...decision, proposal: { ...decision.proposal, ...alter(decision.proposal) } };
  });

export const everyone = ({ configuration }: View): ReadonlySet<MemberId> =>
  new Set(membersOf(configuration).map(({ id }) => id));

/** Replaces some methods of one port. */
export const withPort =
  <Name extends 'peers' | 'identity'>(
    name: Name,
    changes: (port: NodePorts[Name]) => Partial<NodePorts[Name]>,
  ): ClusterTwist =>
  () => ({ ports: (ports) => ({ ...ports, [name]: replace(ports[name], changes(ports[name])) }) });

/** A member drops these messages unless its own configuration lists their sender. */
export const ignoringUnlisted = (type: PeerMessage['type']): ClusterTwist =>
  withPort('peers', (peers) => {
    let known: Configuration = { voters: [], learners: [] };
    const passes = (message: PeerMessage): boolean =>
      message.type !== type || known.voters.length === 0 || findMember(known, message.from) !== undefined;
    return {
      join: (cluster, configuration) => peers.join(cluster, (known = configuration)),
      open: (self, handlers) =>
        peers.open(self, {
          ...handlers,
          message: (message) => (passes(message) ? handlers.message(message) : undefined),
        }),
    };
  });
