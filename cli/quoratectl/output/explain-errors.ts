/** Explanations for etcd's error texts. The original text comes first, since programs match it. */
import { errors, QuorateError } from '../../../common/api/errors.js';
import { quoted } from '../../../server/config/spellings.js';
import { formatDuration } from '../go-format/numbers.js';
import { loginOf, shownServers } from '../../../server/config/client-settings.js';
import type { Globals } from '../globals.js';

type Meaning = (globals: Globals) => string;

const meanings: ReadonlyMap<string, Meaning> = new Map<string, Meaning>([
  [
    errors.NoLeader.message,
    ({ clusterName, replica }) =>
      replica
        ? `replica "${replica}" does not follow the cluster; quoratectl replica list shows why`
        : `most members of cluster "${clusterName}" are down, or they are choosing a leader; ` +
          'quoratectl doctor shows which',
  ],
  [
    errors.Timeout.message,
    ({ commandTimeout }) =>
      `no answer within --command-timeout ${formatDuration(commandTimeout)}; quoratectl doctor looks for the cause`,
  ],
  [
    errors.TimeoutDueToConnectionLost.message,
    ({ servers }) => `the connection to the NATS servers ${shownServers(servers)} is lost`,
  ],
  [
    errors.ClusterIDMismatch.message,
    ({ clusterName }) => `a new cluster "${clusterName}" has taken the place of the one that was asked`,
  ],
  [errors.RequestTooManyRequests.message, () => 'the members have as much to do as they take; ask again'],
  [errors.MemberBadURLs.message, () => 'a peer URL has a scheme, a host, a port and no path, such as http://n4:2380'],
  [errors.TooManyLearners.message, () => 'promote or remove a learner, or raise --max-learners of the members'],
  [errors.LearnerNotReady.message, () => 'quoratectl member list -w table shows its progress'],
  [errors.UserEmpty.message, () => 'while authentication is enabled, name a user with --user or --as-nats-user'],
  [errors.AuthFailed.message, () => 'check --user and --password; for a lost root password see docs/access.md'],
  [errors.PermissionDenied.message, deniedMeaning],
  [
    errors.InvalidAuthToken.message,
    ({ authJwtToken }) =>
      authJwtToken
        ? "--auth-jwt-token has ended, or is not signed with the key of the members' --auth-token"
        : 'the password was changed meanwhile, or the user was deleted',
  ],
  [errors.RootUserNotExist.message, () => 'add it first: quoratectl user add root'],
  [errors.UserNotFound.message, () => 'quoratectl user list shows the users'],
  [errors.RoleNotFound.message, () => 'quoratectl role list shows the roles, and role add makes one'],
  [errors.PermissionNotGranted.message, () => 'name the range exactly as it was granted; quoratectl role get shows it'],
  [
    errors.InvalidAuthMgmt.message,
    () =>
      'a range must end after its key, no user has both root and quorate:nats, and while authentication is enabled ' +
      'the user root and its role stay',
  ],
  [errors.RequestTooLarge.message, () => '--max-request-bytes of the members is the bound'],
  [errors.TooManyOps.message, () => '--max-txn-ops of the members is the bound'],
  [
    errors.NoSpace.message,
    () =>
      'delete keys and compact, or raise --quota-backend-bytes of the members; no alarm has to be ' +
      'disarmed, and quoratectl doctor shows what takes the space',
  ],
]);

function deniedMeaning(globals: Globals): string {
  if (globals.authJwtToken) return 'the user of --auth-jwt-token lacks the right';
  const name = globals.asNatsUser || loginOf(globals).name;
  if (name === '') return 'name a user who has the right with --user';
  const role = globals.asNatsUser === '' ? '' : ', and --as-nats-user needs the role quorate:nats';
  return `quoratectl user get ${quoted(name)} --detail shows what the user may do${role}`;
}

/** Empty if the text needs no explanation. */
export function explanationOf(error: unknown, globals: Globals | undefined): string {
  const answer = answerIn(error);
  if (answer === undefined || globals === undefined) return '';
  const notes = [
    meanings.get(answer.message)?.(globals),
    answer.maybe_applied ? 'it may have been applied' : undefined,
  ];
  return notes
    .filter((each) => each !== undefined)
    .map((each) => `; ${each}`)
    .join('');
}

/** Finds the cluster's error, which a command may have wrapped in its own. */
function answerIn(error: unknown): QuorateError | undefined {
  if (error instanceof QuorateError) return error;
  return error instanceof Error && error.cause !== undefined ? answerIn(error.cause) : undefined;
}
