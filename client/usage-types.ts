/** The types of `maintenance.usage`. */

/** The rules of one member's `--limits-file`, with their use. */
export interface MemberUsage {
  /** The member's name. */
  readonly member: string;
  /** The leader limits sizes and writes. Each member limits its own reads and watchers. */
  readonly isLeader: boolean;
  /** Equal at members with the same rules. Empty without a file. */
  readonly digest: string;
  /** Why the member keeps older rules than its file has. Empty if the file is valid. */
  readonly fileError: string;
  /** The member is still counting bytes and keys. */
  readonly counting: boolean;
  /** The prefixes and users that the caller may see, the fullest first. */
  readonly rows: readonly RuleUsage[];
  /** The number of rows that are left out. */
  readonly more: number;
}

/** What one prefix or user uses of a rule. */
export interface RuleUsage {
  /** What the rule limits. */
  readonly kind: 'prefix' | 'user';
  /** The rule's name in the file. */
  readonly rule: string;
  /** The prefix or the user's name. Empty for all that have no row of their own. */
  readonly scope: Uint8Array;
  /** The rule's limits. */
  readonly uses: readonly LimitUsage[];
}

/** The use of one limit. */
export interface LimitUsage {
  /** The limit's name in the file. */
  readonly name:
    | 'bytes'
    | 'keys'
    | 'writes-per-second'
    | 'reads-per-second'
    | 'read-bytes-per-second'
    | 'write-bytes-per-second'
    | 'watchers';
  /** The amount in use. */
  readonly used: number;
  /** The amount allowed, or -1 if the use is only measured. */
  readonly limit: number;
  /** The requests that this member has refused. */
  readonly refused: number;
  /** The time since the last refusal, or -1 if there was none. */
  readonly refusedAgeMs: number;
}
