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
        ? `replica "${replica}" is not replicating from the cluster; quoratectl replica list shows why`
        : `most members of cluster "${clusterName}" are down, or they are electing a leader; ` +
          'quoratectl doctor shows which',
  ],
  [
    errors.Timeout.message,
    ({ commandTimeout }) =>
      `no answer within --command-timeout ${formatDuration(commandTimeout)}; run quoratectl doctor to find the cause`,
  ],
  [
    errors.TimeoutDueToConnectionLost.message,
    ({ servers }) => `the connection to the NATS servers ${shownServers(servers)} was lost`,
  ],
  [
    errors.ClusterIDMismatch.message,
    ({ clusterName }) => `cluster "${clusterName}" was replaced by a new cluster of the same name`,
  ],
  [errors.RequestTooManyRequests.message, () => 'the members are overloaded; try again later'],
  [
    errors.MemberBadURLs.message,
    () => 'a peer URL needs a scheme, a host and a port, and no path, such as http://n4:2380',
  ],
  [errors.TooManyLearners.message, () => 'promote or remove a learner, or raise --max-learners on the members'],
  [errors.LearnerNotReady.message, () => 'quoratectl member list -w table shows its progress'],
  [errors.UserEmpty.message, () => 'authentication is enabled: log in with --user or --as-nats-user'],
  [errors.AuthFailed.message, () => 'check --user and --password; for a lost root password see docs/access.md'],
  [errors.PermissionDenied.message, deniedMeaning],
  [
    errors.InvalidAuthToken.message,
    ({ authJwtToken }) =>
      authJwtToken
        ? "--auth-jwt-token has expired, or was not signed with the key in the members' --auth-token"
        : 'the password has changed since login, or the user was deleted',
  ],
  [errors.RootUserNotExist.message, () => 'add it first: quoratectl user add root'],
  [errors.UserNotFound.message, () => 'quoratectl user list shows the users'],
  [errors.RoleNotFound.message, () => 'quoratectl role list shows the roles, and role add creates one'],
  [errors.PermissionNotGranted.message, () => 'name the range exactly as it was granted; quoratectl role get shows it'],
  [
    errors.InvalidAuthMgmt.message,
    () =>
      'a range must end after its key, a user cannot have both root and quorate:nats, and the root user and ' +
      'role cannot be removed while authentication is enabled',
  ],
  [errors.RequestTooLarge.message, () => 'the limit is --max-request-bytes on the members'],
  [errors.TooManyOps.message, () => 'the limit is --max-txn-ops on the members'],
  [
    errors.NoSpace.message,
    () =>
      'delete keys and compact, or raise --quota-backend-bytes on the members; there is no alarm to ' +
      'disarm, and quoratectl doctor shows what uses the space',
  ],
]);

function deniedMeaning(globals: Globals): string {
  if (globals.authJwtToken) return 'the user of --auth-jwt-token lacks this permission';
  const name = globals.asNatsUser || loginOf(globals).name;
  if (name === '') return 'use --user to log in as a user with this permission';
  const role = globals.asNatsUser === '' ? '' : ', and --as-nats-user needs the role quorate:nats';
  return `quoratectl user get ${quoted(name)} --detail shows what the user may do${role}`;
}

/** Empty if the text needs no explanation. */
export function explanationOf(error: unknown, globals: Globals | undefined): string {
  const answer = answerIn(error);
  if (answer === undefined || globals === undefined) return '';
  const notes = [
    objectionIn(answer) ?? meanings.get(answer.message)?.(globals),
    answer.maybe_applied ? 'it may have been applied' : undefined,
  ];
  return notes
    .filter((each) => each !== undefined)
    .map((each) => `; ${each}`)
    .join('');
}

/** Why the client does not follow the cluster that has rejected it. */
const objectionIn = ({ message, cause }: QuorateError): string | undefined =>
  message === errors.ClusterIDMismatch.message && cause instanceof Error ? cause.message : undefined;

/** Finds the cluster's error, which a command may have wrapped in its own. */
function answerIn(error: unknown): QuorateError | undefined {
  if (error instanceof QuorateError) return error;
  return error instanceof Error && error.cause !== undefined ? answerIn(error.cause) : undefined;
}
