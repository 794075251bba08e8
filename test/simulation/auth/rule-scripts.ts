/** A script for each safety rule of users and roles that random faults do not reach. */
import type { ClientAddresses } from '../../../common/api/members.js';
import { errors } from '../../../common/api/errors.js';
import { ANONYMOUS, userBy } from '../../../common/api/principal.js';
import { fromText } from '../../../common/base/bytes.js';
import type { AuthTable } from '../../../store/tables/auth-table.js';
import type { ClientApiHandlers } from '../../../transport/ports/client-api.js';
import { replace } from '../../model/replace.js';
import { putRequest } from '../../store/kv-steps.js';
import { must } from '../checks/failure.js';
import type { ClusterTwist } from '../engine/cluster.js';
import { announced, volunteer } from '../members/machines.js';
import { type Scene, scripted } from '../members/scene.js';
import { enableAuth, grant, type Hold, localRead, scriptedWithHolds, send, textOf, withPorts } from './scene.js';

const failureOf = (s: Scene, work: Promise<unknown>): Promise<string> => s.done(work.then(() => 'ok', String));

export const playBorrowedId = scripted(async (s) => {
  const root = await enableAuth(s, 'owner', 'other');
  await s.done(grant(root, 'owner', 'key').then(() => root.kv.put('key', 'secret')));
  const request = { op: 'kv.put', body: putRequest('key', '', { prev_kv: true }) } as const;
  const id = { client: fromText('sixteen bytes id'), number: 1, since: 0 };
  const as = async (name: string) =>
    textOf(await s.done(send(s.first.leader, userBy('certificate', name), request, id)));
  const answers = [await as('owner'), await as('other'), await as('owner')];
  must(answers.join() === ['ok', errors.RequestIdReused.message, 'ok'].join(), 'a result goes to its user', {
    answers,
  });
});

export const playSnapshot = scripted(async (s) => {
  const { leader, one, two } = s.first;
  await s.level(s.cluster.members);
  s.cluster.stop(two, false);
  const root = await enableAuth(s);
  while (leader.witness.log.start.index <= 10) await s.done(root.kv.put('key', 'secret'));
  s.cluster.start(two);
  await s.until('the snapshot is installed', () => s.cluster.counts.installed > 0);
  for (const member of [one, two]) {
    const answer = textOf(await s.done(send(member, ANONYMOUS, localRead('key'))));
    must(answer === errors.UserEmpty.message, 'a member that was filled from a snapshot checks rights', { answer });
  }
});

/** A member gains a role that no entry added, while no key changes. */
export const playDivergedRoles = (who: 'leader' | 'one') =>
  scripted(async (s) => {
    const root = await enableAuth(s);
    await s.level(s.cluster.members);
    const member = s.first[who];
    (member.kv?.auth as AuthTable).setRole('stray', { name: 'stray', permissions: [] });
    await s.done(root.auth.roleAdd('proper'));
    const hasStray = (): boolean => {
      try {
        return member.kv?.auth.roles.has('stray') !== false || !member.kv.auth.roles.has('proper');
      } catch {
        // Its store is closed while the state is replaced.
        return true;
      }
    };
    await s.until('a member whose roles differ has its state replaced', () => !hasStray());
  });

/** The learner has its admission in its log, and has applied nothing. */
export function playEarlyRead(seed: number, twist?: ClusterTwist) {
  const handlers = new Map<string, ClientApiHandlers>();
  const withHandlers = withPorts(twist, ({ clientApi }, name) => ({
    clientApi: replace(clientApi, {
      open: (self, given) => {
        handlers.set(name, given);
        return clientApi.open(self, given);
      },
    }),
  }));
  const stop = async (name: string) => handlers.get(name)?.drill('stop', 0, ANONYMOUS);
  return scriptedWithHolds((s, hold) => readEarly(s, hold, stop))(seed, withHandlers);
}

async function readEarly(s: Scene, hold: Hold, stop: (name: string) => Promise<unknown>): Promise<void> {
  for (const member of s.cluster.members) {
    member.settings = { log_entries_before_trim: 1_000 };
    s.restart(member);
  }
  const root = await enableAuth(s);
  await s.done(root.cluster.memberAdd({ name: 'n4', isLearner: true }));
  const release = hold('n4');
  const learner = s.start('n4', announced);
  await s.until('n4 is a learner', () => learner.role === 'learner');
  await s.pass(500);
  const read = send(learner, ANONYMOUS, localRead('key'));
  const early = await failureOf(s, stop('n4'));
  await s.pass(100);
  release();
  const answer = textOf(await s.done(read));
  const { UserEmpty, CatchingUp } = errors;
  must(answer === UserEmpty.message, 'a new member serves no keys before it has applied its admission', { answer });
  const late = await failureOf(s, stop('n4'));
  const isGuarded = early.includes(CatchingUp.message) && late.includes(UserEmpty.message);
  must(isGuarded, 'a new member takes no drill from nobody', { early, late });
}

/** The nodes in `old` say that they know log format 2, and the others 3, as released ones do. So no timeline begins. */
const withOldNodes = (twist: ClusterTwist | undefined, old: ReadonlySet<string>): ClusterTwist =>
  withPorts(twist, ({ peers }, name) => {
    const format = old.has(name) ? 2 : 3;
    const asOld = (report: ClientAddresses) => (report.urls.includes(`http://${name}:2379`) ? { format } : {});
    return {
      peers: replace(peers, {
        sendClientUrls: (to, known) =>
          peers.sendClientUrls(
            to,
            known.map((report) => ({ ...report, ...asOld(report) })),
          ),
        sendMembership: (message) =>
          peers.sendMembership(message.type === 'join.requested' ? { ...message, format } : message),
      }),
    };
  });

export function playOldMember(seed: number, twist?: ClusterTwist) {
  const old = new Set(['n4']);
  const play = scripted(async (s) => {
    const isRefused = async (beside: string): Promise<void> => {
      const answer = await failureOf(s, s.client.auth.roleAdd('first'));
      const isTold = answer.includes('log format 3 is not confirmed by n4');
      must(isTold, 'the first auth write waits for every member', { beside, answer });
    };
    await s.done(s.client.cluster.memberAdd({ name: 'n4', isLearner: true }));
    await isRefused('an unstarted member');
    const learner = s.start('n4', announced);
    await s.until('n4 is a learner', () => learner.role === 'learner');
    await s.pass(500);
    await isRefused('an old member');
    old.clear();
    s.restart(learner);
    await s.pass(1_000);
    await s.done(s.client.auth.roleAdd('first'));
  });
  return play(seed, withOldNodes(twist, old));
}

/** The first auth write is acknowledged, and the leader that the old node asks has not applied it yet. */
export function playOldJoiner(seed: number, twist?: ClusterTwist) {
  const play = scriptedWithHolds(async (s, hold) => {
    const { leader, one, two } = s.first;
    await s.level(s.cluster.members);
    await s.pass(200);
    const releases = [hold(one.name), hold(two.name)];
    await s.done(s.client.auth.roleAdd('first'));
    s.cluster.stop(leader, false);
    await s.leader([one, two]);
    const node = s.start('n4', volunteer);
    await s.pass(2_000);
    for (const release of releases) release();
    await s.until('n4 is refused or added', () => node.ending !== null || s.inForce(one).learners.length > 0);
    const reason = node.ending?.ok === false ? String(node.ending.error) : '';
    const isTold = reason.includes('n4 knows log format 2, and the cluster needs 3');
    must(isTold, 'after the first auth write no older node joins', { reason });
  });
  return play(seed, withOldNodes(twist, new Set(['n4'])));
}
