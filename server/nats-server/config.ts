/** What the configuration files of all NATS servers that Quorate starts have in common. */

const MiB = 1024 * 1024;

/** A string of a NATS configuration, which knows `\xHH` and not all escapes of JSON. */
export const natsString = (text: string): string =>
  `"${text.replace(/["\\\p{Cc}]/gu, (found) => Buffer.from(found).toString('hex').replace(/../g, '\\x$&'))}"`;

/** `whole_request_bytes`: the largest request to take as one message; null: NATS's default. */
export function commonSettings(whole_request_bytes: number | null): readonly string[] {
  const pings = [
    '# An unplugged or paused process is noticed within seconds, not minutes.',
    'ping_interval: "1s"',
    'ping_max: 3',
  ];
  if (whole_request_bytes === null) return pings;
  return [
    ...pings,
    '# Only for clients that send no pieces, such as plain NATS clients.',
    `max_payload: ${Math.max(4 * MiB, whole_request_bytes + MiB)}`,
  ];
}
