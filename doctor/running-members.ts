/** Finds out which members run, for commands that must work while the cluster has no leader. */
import { isMemberName } from '../common/api/members.js';
import type { ClientLink } from '../transport/ports/link.js';
import { leaderlessSubject, memberSubject } from '../transport/subjects.js';
import { pause, within } from '../server/system/clock.js';
import { failedFor, Questions } from './questions.js';

const FIRST_ANSWER_MS = 1_500;
/** The wait for the other members, after the first answer. */
const ANSWERS_WITHIN_MS = 300;

/** Their names, sorted. Where service discovery is denied, it finds one at most. `root` is what subjects begin with. */
export async function runningMembers(link: ClientLink, cluster: string, root: string): Promise<readonly string[]> {
  const questions = new Questions(link);
  const names = new Set<string>();
  const answered = Promise.withResolvers<void>();
  void questions.discover((info) => {
    if (info.cluster !== cluster) return;
    names.add(info.member ?? '');
    answered.resolve();
  });
  const leaderless = questions
    .request('maintenance.status', {}, { subject: leaderlessSubject(root) })
    .then(({ body }) => names.add(body?.name ?? ''));
  await within(FIRST_ANSWER_MS, Promise.race([answered.promise, leaderless]));
  await pause(ANSWERS_WITHIN_MS);
  questions.end();
  return [...names].filter(isMemberName).sort();
}

/** False for a member that is connected to NATS, whether or not it answers. */
export async function isGone(link: ClientLink, root: string, member: string): Promise<boolean> {
  const questions = new Questions(link);
  const subject = memberSubject(root, member, 'maintenance.status');
  const reply = await within(ANSWERS_WITHIN_MS, questions.request('maintenance.status', {}, { subject }));
  questions.end();
  return failedFor(reply?.error, 'noResponders');
}
