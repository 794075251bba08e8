/**
 * Reads a time that was typed at a shell, where local time is what `date` shows. Node.js reads many values of TZ
 * differently, such as a path or a rule like `CET-1CEST,M3.5.0,M10.5.0/3`, so this asks `date` itself.
 */
import { spawnSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { type LocalZone, namedZone, parseMoment, parseOffset, runtimeZone } from '../../common/text/moments.js';
import { SECOND_MS } from '../../common/text/durations.js';

const DATE_TIMEOUT_MS = 10_000;
/** The zone that `date` reads if TZ is not set. */
const SYSTEM_ZONE = '/etc/localtime';
/** A zone that needs no file, such as `JST-9` or `<+03>-3`. */
const RULE = /^(?:[a-z]{3,}|<.+>)[+-]?\d/i;
/** The values of TZ that Node.js reads correctly, although they are no zone's name. */
const PLAIN_VALUE = /^(?:|Z|\/etc\/localtime|[A-Z]{3,}[+-]?\d\d?)$/;
const MEANS_UTC = /^(?:|Z|UTC[+-]?0|[+-]00:?00|CoordinatedUniversalTime)$/;

export const parseTypedMoment = (text: string, now_ms: number, { future = false } = {}): number =>
  parseMoment(text, now_ms, { future, local: zoneOfDate });

const zoneOfDate: LocalZone = (time_ms) => {
  const { TZ = SYSTEM_ZONE, PATH = '' } = process.env;
  const zone = TZ.replace(/^:/, '');
  const seconds = Math.floor(time_ms / SECOND_MS);
  const moment = process.platform === 'linux' ? ['-d', `@${seconds}`] : ['-r', String(seconds)];
  const env = { ...process.env, PATH: `/usr/bin:/bin:${PATH}` };
  const { status, stdout } = spawnSync('date', [...moment, '+%z %Z'], {
    env,
    encoding: 'utf8',
    timeout: DATE_TIMEOUT_MS,
  });
  const [offset = '', name = ''] = status === 0 ? stdout.trim().split(' ') : [];
  const offset_ms = parseOffset(offset);
  // `date` shows UTC for any zone that it cannot find.
  const isRead = offset_ms !== 0 || RULE.test(zone) || hasFile(zone);
  if (offset_ms === undefined || !isRead) return zoneOfNode(zone, time_ms);
  return { offset_ms, name: name.toLowerCase() };
};

function hasFile(zone: string): boolean {
  try {
    return statSync(resolve(process.env['TZDIR'] || '/usr/share/zoneinfo', zone)).isFile();
  } catch {
    return false;
  }
}

/** Node.js has its own table of zones, but it falls back to UTC too. So the zone's name must confirm what it shows. */
function zoneOfNode(zone: string, time_ms: number): ReturnType<LocalZone> {
  const shown = runtimeZone(time_ms);
  // Files of variables often leave quotes or a space around a value.
  const value = zone.replace(/["'\s]/g, '').replace(/^:/, '');
  const name = MEANS_UTC.test(value) ? 'UTC' : value.replace(/^(.*\/zoneinfo\/)?(posix\/|right\/)?/, '');
  return PLAIN_VALUE.test(zone) || namedZone(name)?.(time_ms) === shown?.offset_ms ? shown : undefined;
}
