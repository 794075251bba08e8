/** The configuration of the NATS servers that `quorate up` starts, and where their files are. */
import { join } from 'node:path';
import { commonSettings, natsString } from '../../server/nats-server/config.js';

export const host = '127.0.0.1';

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
