/** Writes limits and their descriptions as a Markdown table. */

/** For a value that only sizes or paces internal work. Nobody can set it and nothing fails at it, so it gets no row. */
export const TUNING = 'tuning';

/** For a limit that the manual states beside its flag or feature. It gets no second row here. */
export const ELSEWHERE = 'elsewhere';

export type LimitDescription =
  readonly [appliesTo: string, atTheLimit?: string, flag?: string] | typeof TUNING | typeof ELSEWHERE;

/** The table's headings, by the first limit below each. */
const headings: Readonly<Record<string, string>> = {
  tick_ms: 'Raft',
  log_entries_kept: 'The log',
  request_bytes_max: 'Requests',
  read_bytes_max: 'Answers',
  quota_bytes: 'The store',
  keepalive_leases_max: 'Leases and locks',
  snapshot_idle_ms: 'Snapshots and backups',
  watch_sessions_max: 'Watches',
  event_feed_subject_bytes_max: 'The event feed',
  profile_ms_max: 'CPU profiles',
  inspections_max: 'Inspections',
  etcd_api_watchers_per_stream_max: 'Watches of etcd clients',
  client_url_length_max: 'Members',
};

export function table(
  rows: Readonly<Record<string, LimitDescription>>,
  values: Readonly<Record<string, number>>,
): string {
  const lines = Object.entries(values).flatMap(([name, value]) => {
    const row = rows[name];
    if (row === TUNING || row === ELSEWHERE) return [];
    const [appliesTo = '', atTheLimit = '', flag] = row ?? [];
    const heading = name in headings ? `| **${headings[name]}** | | | |\n` : '';
    const shownFlag = flag === undefined ? '' : ` (\`${flag}\`)`;
    return `${heading}| \`${name}\`${shownFlag} | ${inUnits(name, value)} | ${appliesTo} | ${atTheLimit} |`;
  });
  return ['| limit | value | applies to | at the limit |', '|---|---:|---|---|', ...lines].join('\n');
}

function inUnits(name: string, value: number): string {
  if (/_ms(_|$)/.test(name)) return `${value.toLocaleString('en')} ms`;
  if (!/(^|_)bytes(_|$)/.test(name)) return value.toLocaleString('en');
  if (value < 1024) return `${value} B`;
  if (value >= 1024 ** 3 && value % 1024 ** 3 === 0) return `${value / 1024 ** 3} GiB`;
  return value % 1024 ** 2 === 0 ? `${value / 1024 ** 2} MiB` : `${value / 1024} KiB`;
}
