/** Asks every member for its traffic, and merges the answers. */
import { isRefusal } from '../common/api/errors.js';
import { mergeTraffic, type Top, type TrafficAnswer } from '../common/traffic/top.js';
import type { Connection } from './connection/connection.js';
import { maintenanceOf } from './maintenance.js';
import { reading, send } from './operation-call.js';

const readTraffic = reading('maintenance.traffic', (_header, body) => body);

/** A member without an answer is listed as missing. Rejects only if the caller is refused. */
export async function fetchTop(connection: Connection, members: readonly string[], timeoutMs: number): Promise<Top> {
  const ask = async (member: string): Promise<TrafficAnswer> => {
    const status = maintenanceOf(connection)
      .status(member, { timeoutMs })
      .catch(() => null);
    try {
      const request = { op: 'maintenance.traffic', body: {} } as const;
      return { member, traffic: await send(connection, request, { member, timeoutMs }, readTraffic) };
    } catch (error) {
      if (isRefusal(error)) throw error;
      if ((await status) === null) return { member, reason: 'it does not answer' };
      return {
        member,
        reason: `it runs, but gives no figures; versions before 0.2.0 have none (${(error as Error).message})`,
      };
    }
  };
  return mergeTraffic(await Promise.all(members.map(ask)));
}
