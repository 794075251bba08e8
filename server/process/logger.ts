/** A node's logger: one JSON line per event, or a readable line on a terminal. */
import { openSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename } from 'node:path';
import { isatty } from 'node:tty';
import { pino } from 'pino';
import type { DestinationStream } from 'pino';
import type { Logger } from '../../actors/shared/ports.js';
import { hex16 } from '../../common/base/bytes.js';
import { errorText } from './error-text.js';
import { ConfigError } from '../config/config.js';

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

function descriptorOf(output: string): number {
  if (output === 'stdout') return 1;
  if (output === 'stderr') return 2;
  try {
    return openSync(output, 'a', 0o640);
  } catch (error) {
    throw new ConfigError(`--log-outputs: cannot write to ${JSON.stringify(output)}: ${errorText(error)}`, {
      cause: error,
    });
  }
}

/** Loaded only for the console format. */
const prettyPrinter = () => (createRequire(import.meta.url)('pino-pretty') as typeof import('pino-pretty')).PinoPretty;

/** `name` stands in each line, so that the lines of several nodes can be mixed. */
export function openLogger(
  name: string,
  level: LogLevel,
  format?: 'json' | 'console' | 'etcd',
  outputs: readonly string[] = ['stderr'],
): Logger {
  // Synchronous: the last line before an end is the one that matters.
  const streams = outputs
    .map(descriptorOf)
    .map((dest): DestinationStream =>
      (format ?? (isatty(dest) ? 'console' : 'json')) === 'console'
        ? prettyPrinter()({ destination: dest, sync: true, ignore: 'pid,hostname', translateTime: 'SYS:HH:MM:ss.l' })
        : pino.destination({ dest, sync: true }),
    );
  const destination = { write: (line: string) => streams.forEach((stream) => stream.write(line)) };
  const logger = pino(
    {
      level,
      base: { name },
      formatters: { level: (label) => ({ level: label }) },
      timestamp: pino.stdTimeFunctions.isoTime,
    },
    destination,
  );
  const at = (severity: LogLevel): Logger['info'] =>
    function log(what, fields) {
      if (!logger.isLevelEnabled(severity)) return;
      logger[severity]({ ...(format === 'etcd' ? etcdFields(log) : {}), ...plain(fields) }, what);
    };
  const debug = level === 'debug' ? at('debug') : undefined;
  return { debug, info: at('info'), warn: at('warn'), error: at('error') };
}

/** What parsers of etcd's log expect beside `level` and `msg`: the time, and the file and line that called `log`. */
function etcdFields(log: Logger['info']): { readonly ts: string; readonly caller: string } {
  const trace = { stack: '' };
  Error.captureStackTrace(trace, log);
  // A logger may be wrapped in another.
  const frames = trace.stack.replace(/^ +at .*\b(debug|info|warn|error)\]? \(.*/gm, '');
  const place = /([^\s(]+:\d+):\d+\)?$/m.exec(frames)?.[1] ?? 'unknown';
  return { ts: new Date().toISOString(), caller: basename(place) };
}

/** Ids are 64-bit and print as 16 hex digits; an error prints its text and its cause. */
export function plain(fields: Record<string, unknown> = {}): Record<string, unknown> {
  return Object.fromEntries(Object.entries(fields).map(([key, value]) => [key, plainValue(value)]));
}

function plainValue(value: unknown): unknown {
  if (typeof value === 'bigint') return hex16(value);
  if (value instanceof Error) return errorText(value);
  if (Array.isArray(value)) return value.map(plainValue);
  if (value !== null && typeof value === 'object') return plain(value as Record<string, unknown>);
  return value;
}
