/** The rules' input and output: an `Examination` of NATS and the members, and the resulting `Diagnosis`. */
import type { ReplicaStatus } from '../../common/api/replica-status.js';
import type { Usage } from '../../common/fields/usage.js';
import type { Top } from '../../common/traffic/top.js';
import type {
  LoggedEvent,
  LoggedWarning,
  LoginTrial,
  MemberReport,
  StatusResult,
} from '../../common/operations/status.js';
import type { ClusterId, MemberId } from '../../common/raft-types.js';

export type Peer = MemberReport['members'][number];

/** What a data directory on the caller's machine shows of its node. */
export interface LocalNode {
  readonly name: string;
  readonly is_running: boolean;
  readonly has_own_nats: boolean;
  /** The node has created or joined a cluster. */
  readonly is_member: boolean;
  readonly start_ages_ms: readonly number[];
  /** The node's last recorded exit. */
  readonly end: { readonly age_ms: number; readonly exit_code: number; readonly error: string } | null;
  /** The node is not running, and has recorded no exit since its last start. */
  readonly was_killed: boolean;
  readonly warnings: readonly LoggedWarning[];
  readonly disk_free_bytes: number | null;
  /** The peer URLs of the members that did not answer, and what connecting to each showed. */
  readonly peers: readonly {
    readonly name: string;
    readonly url: string;
    readonly port: 'open' | 'closed' | 'silent' | 'unresolved';
  }[];
}

export interface MemberAnswer {
  readonly id: MemberId;
  readonly cluster_id: ClusterId;
  readonly status: StatusResult;
  /** Null if the member has sent none, as when the caller may not see it. */
  readonly report: MemberReport | null;
  /** The member's usage of its limits. Undefined if it was not read. */
  readonly usage?: Usage | undefined;
  /** How far the member's clock is ahead of the caller's, or behind if negative. The round trip is subtracted. */
  readonly clock_offset_ms: number;
}

/** Requests for `member` are delayed between the NATS servers `from` and `to`. The member is connected to `to`. */
export interface CongestedRoute {
  readonly member: string;
  readonly from: string;
  readonly to: string;
}

export interface Examination {
  readonly cluster_name: string;
  /** The NATS addresses that were dialled, without secrets. */
  readonly servers: string;
  /** Why there is no connection to NATS, if there is none. Then nothing else is known. */
  readonly no_connection: { readonly is_refused: boolean; readonly reason: string } | null;
  /** `is_local`: all servers are on loopback. `is_open`: a client needs no credentials. */
  readonly nats: { readonly is_clustered: boolean; readonly is_local: boolean; readonly is_open: boolean };
  /** The NATS server that was asked, if it is configured for a cluster but has no route to another server. */
  readonly server_without_routes?: string | undefined;
  /** The same, if it does not show whether it has a route. */
  readonly server_with_unknown_routes?: string | undefined;
  /** The NATS servers through which no member can be reached, although one can through another server. */
  readonly cut_off_servers?: readonly string[];
  readonly congested_routes?: readonly CongestedRoute[];
  /** The NATS servers that reject the caller's login, which another has accepted. */
  readonly rejecting_servers?: readonly string[];
  readonly nats_versions?: readonly { readonly server: string; readonly version: string }[];
  /** Another program subscribes to the cluster's subjects, so a timeout there does not prove that a node runs. */
  readonly has_foreign_subscriber?: boolean;
  /** The entries of `servers` whose port is closed, or whose name does not resolve. */
  readonly dead_servers?: readonly string[];
  /** Whether each member could log in again at each of its NATS servers. Absent if that was not tried. */
  readonly logins?: readonly (LoginTrial & { readonly member: string })[];
  /** The JetStream streams that have stored the examination's requests. */
  readonly streams?: readonly string[];
  /** What NATS did not let the caller do, such as `publish to quorate.kv.range`. */
  readonly denied: readonly string[];
  /** The other clusters that answer at these servers. Null: NATS denies service discovery. */
  readonly other_clusters: readonly string[] | null;
  /** The member list of any one member, for callers that get no reports. Empty if there is none. */
  readonly member_list: readonly Pick<Peer, 'id' | 'name' | 'state'>[];
  readonly answers: readonly MemberAnswer[];
  /** Nodes that service discovery lists under this cluster's name, but that gave no status, and why. */
  readonly unresponsive: readonly { readonly name: string; readonly reason: string }[];
  /** Members for which NATS reports "no responders". */
  readonly disconnected: readonly string[];
  /** A request on the cluster's subjects got neither an answer nor "no responders". */
  readonly has_silent_subscribers: boolean;
  /** No member answers, but nodes subscribe to the cluster's join subject: they have not formed a cluster yet. */
  readonly has_waiting_nodes: boolean;
  /** Whether a linearizable read was answered, which needs a leader and a quorum. A denial counts too. */
  readonly has_read: boolean;
  /** How long that read took. */
  readonly read_ms?: number;
  /** While that read waited, a member applied entries that were new to it. So the cluster takes writes. */
  readonly has_commits?: boolean;
  /** The time ran out before the leader, or any member, had answered. This happens under overload. */
  readonly is_unfinished?: boolean;
  /** The load by client, user and prefix, if the caller may see all of it. */
  readonly top?: Top | undefined;
  /** Reports were withheld because the caller is not root, or NATS denies their subject. */
  readonly is_report_denied: boolean;
  /** Why the cluster refused the caller's password or token; empty if it did not. */
  readonly login_failure: string;
  /** Subjects that clients use and the examination does not, if they were tried. */
  readonly probes?: readonly {
    readonly subject: string;
    readonly is_write: boolean;
    /** `quoratectl` and the client use this subject. The others are for plain NATS clients. */
    readonly is_needed: boolean;
    readonly is_denied: boolean;
  }[];
  /** The probed subjects on which NATS passes on only the first response. */
  readonly one_response_subjects?: readonly string[] | undefined;
  /** The replicas that have answered. */
  readonly replicas?: readonly ReplicaStatus[] | undefined;
  readonly local?: LocalNode | undefined;
}

/** `down`: requests fail. `warning`: they work, but somebody should act. `note`: a risk, which may be intended. */
export type Severity = 'down' | 'warning' | 'note';

export interface Finding {
  /** Stable, for scripts. It is also the anchor of its section in docs/troubleshooting.md. */
  readonly kind: string;
  readonly severity: Severity;
  /** The names of the affected members. */
  readonly members: readonly string[];
  /** The problem, as a sentence. */
  readonly what: string;
  readonly evidence: readonly string[];
  /** The steps, in order. */
  readonly remedy: readonly string[];
}

/** A log line that a member remembers. `at_ms` is by the caller's clock. */
export interface PastEvent extends Omit<LoggedEvent, 'fields'> {
  readonly member: string;
  readonly age_ms: number;
  readonly details: string;
  /** The details by name. `details` cannot be parsed, because a key in it may look like further fields. */
  readonly fields?: Readonly<Record<string, string>>;
  /** By how much the member's clock is ahead. `at_ms` is corrected for that, and a time in `fields` is not. */
  readonly clock_offset_ms?: number;
}

/** From this time on, the events have all lines of the members that reported. `at_ms` is by the caller's clock. */
export interface CompleteSince {
  readonly at_ms: number;
  readonly age_ms: number;
  /** The members that did not report. */
  readonly without: readonly string[];
}

export interface Diagnosis {
  readonly health: 'healthy' | Exclude<Severity, 'note'>;
  /** One line. */
  readonly verdict: string;
  /** The most severe first. */
  readonly findings: readonly Finding[];
  /** Notes affect neither `health` nor the verdict. */
  readonly notes?: readonly Finding[];
  /** A line or two of information that needs no action. */
  readonly facts: readonly string[];
  /** The members' recent warnings that no finding quotes. */
  readonly logged?: readonly string[];
  /** Oldest first. Events do not affect `health`. Absent if no member gave its report. */
  readonly events?: readonly PastEvent[];
  readonly complete_since?: CompleteSince;
  /** No member has answered. The cluster may still serve other clients. */
  readonly is_unreached?: boolean;
}
