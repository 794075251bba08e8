/** Finds members that run while the cluster has no leader, for commands that must then ask one by name. */
import { isMemberName } from '../../machines/common/api/members.js';
import type { ClientLink } from '../../transport/ports/link.js';
import { leaderlessSubject } from '../../transport/subjects.js';
import { pause } from '../clock.js';
import { Questions } from './questions.js';

const ANSWERS_WITHIN_MS = 300;

/** Their names, sorted. Where service discovery is denied, it finds one at most. `root` is what subjects begin with. */
export async function runningMembers(link: ClientLink, cluster: string, root: string): Promise<readonly string[]> {
  const questions = new Questions(link);
  const names = new Set<string>();
  void questions.discover((info) => void (info.cluster === cluster && names.add(info.member ?? '')));
  void questions
    .ask('maintenance.status', {}, { subject: leaderlessSubject(root) })
    .then(({ body }) => names.add(body?.name ?? ''));
  await pause(ANSWERS_WITHIN_MS);
  questions.end();
  return [...names].filter(isMemberName).sort();
}
