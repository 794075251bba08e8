/** The configuration of the NATS servers that `quorate up` starts, and where their files are. */
import { join } from 'node:path';

export const host = '127.0.0.1';
const MiB = 1024 * 1024;

/** A string of a NATS configuration, which knows `\xXX` and not all escapes of JSON. */
export const natsString = (text: string): string =>
  `"${text.replace(/["\\\p{Cc}]/gu, (found) => Buffer.from(found).toString('hex').replace(/../g, '\\x$&'))}"`;

/** The name in the server's greeting, which distinguishes it from another server on the same port. */
export const serverName = (name: string): string => `${name}-${process.pid}`;

interface ServerFiles {
  readonly name: string;
  readonly config: string;
  readonly log: string;
  readonly pid: string;
}
export const filesOf = (directory: string, index: number): ServerFiles => {
  const name = `nats-${index + 1}`;
  const file = (ending: string) => join(directory, `${name}.${ending}`);
  return { name, config: file('conf'), log: file('log'), pid: file('pid') };
};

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
    '# Only for clients that send no pieces: plain NATS clients, and those of earlier versions.',
    `max_payload: ${Math.max(4 * MiB, whole_request_bytes + MiB)}`,
  ];
}

export function configuration(
  files: ServerFiles,
  port: number,
  routePorts: readonly number[],
  index: number,
  whole_request_bytes: number | null,
): string {
  const lines = [
    '# Written by quorate up at each start.',
    `server_name: "${serverName(files.name)}"`,
    `listen: "${host}:${port}"`,
    `log_file: ${natsString(files.log)}`,
    `pid_file: ${natsString(files.pid)}`,
    ...commonSettings(whole_request_bytes),
  ];
  if (routePorts.length > 0) {
    const routes = routePorts.filter((_, other) => other !== index).map((each) => `"nats-route://${host}:${each}"`);
    lines.push(
      `cluster { name: "quorate-up", listen: "${host}:${routePorts[index]}", routes: [${routes.join(', ')}] }`,
    );
  }
  return `${lines.join('\n')}\n`;
}
