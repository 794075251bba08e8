/** Programs open sessions, resume their leases, and end them in every way. A client renews several in one message. */
import type { Session } from '../../../../client/index.js';
import { must } from '../../checks/failure.js';
import type { Program } from '../program.js';
import { mayLive, type Scene, type Use } from '../scene.js';

export function useSessions(scene: Scene): Use {
  const { quorate, cluster, count } = scene;
  const open = async (program: Program, lease?: bigint): Promise<Session> => {
    const { client, chance, link } = program;
    const ttlMs = chance.pick([600, 900]);
    if (program.misbehaves(0.1)) link.lanes.responses.stall(chance.below(0, 2 * ttlMs));
    const session = await quorate.openSession(client, { ttlMs, lease, signal: program.lifetime });
    if (program.misbehaves(lease === undefined ? 0.1 : 0.5)) link.lanes.requests.stall(ttlMs);
    return session;
  };
  const keep = async (program: Program, session: Session, goesOn: () => boolean): Promise<void> => {
    const { lease } = session;
    while (session.alive && goesOn()) {
      must(mayLive(scene, lease), 'a session is alive only while its lease is', { program: program.name, lease });
      await program.sleep(200);
    }
  };
  const keepAWhile = (program: Program, session: Session): Promise<void> =>
    keep(program, session, () => program.chance.happens(0.85));
  const close = async (session: Session): Promise<void> => {
    const { alive, lease } = session;
    await session.close();
    must(!alive || !cluster.truth.model.now.leases.has(lease), 'a session that is closed has no lease', { lease });
    count('session');
  };
  /** Unless the session notices that, the program makes no progress. */
  const revoke = async (program: Program, session: Session): Promise<void> => {
    scene.forced.add(session.lease);
    await program.client.lease.revoke(session.lease);
    await keep(program, session, () => true);
    await session.lost;
  };
  const round = async (program: Program): Promise<void> => {
    let session = await open(program);
    try {
      await keepAWhile(program, session);
      if (program.misbehaves(0.4)) {
        session.orphan();
        await program.sleep(session.ttlMs);
        session = await open(program, session.lease);
        await keepAWhile(program, session);
      }
      if (program.misbehaves(0.2)) await revoke(program, session);
      if (program.misbehaves(0.1)) program.link.lanes.requests.stall(400);
      await close(session);
    } finally {
      session.orphan();
    }
  };
  return {
    start(program) {
      program.loop('session', 300, () => round(program));
      program.loop('session', 300, () => round(program));
    },
  };
}
