/** Raft without a server: three charts, with arrays as their disks and their network. Import `quorate/machines`. */
import { createActor } from 'xstate';
import { index, memberId, raftChart, roleOf, term } from '../machines/index.js';
import type { Effect, Entry, LogView, Member, MemberId, ProposalId, RaftEvent } from '../machines/index.js';

const voters = [1n, 2n, 3n].map((id) => ({ id: memberId(id), name: `n${id}` }));
const start = { index: index(0), term: term(0), configuration: { voters, learners: [] } };
const network: { to: MemberId; message: RaftEvent }[] = [];

function startMember({ id, name }: Member) {
  const disk: Entry[] = [];
  const log: LogView = {
    start,
    bytes: 0,
    get last() {
      return index(disk.length);
    },
    termAt: (at) => (at === 0 ? start.term : disk[at - 1]?.term),
    slice: (from, to) => disk.slice(from - 1, to),
  };
  // The chart only says what to do. A real node also stores `hardState`, and syncs before it sends.
  const perform = (effect: Effect): void => {
    if (effect.type === 'persist') for (const entry of effect.entries) disk.splice(entry.index - 1, Infinity, entry);
    if (effect.type === 'persist' || effect.type === 'send') {
      for (const { to, message } of effect.messages) network.push({ to: to === 'self' ? id : to, message });
    }
    for (const entry of effect.type === 'apply' ? effect.entries : []) {
      if (entry.kind === 'command') console.log(`${name} applies ${new TextDecoder().decode(entry.data)}`);
    }
  };
  const chart = raftChart.provide({ actions: { ready: (_, { effects }) => effects.forEach(perform) } });
  const input = {
    self: id,
    hardState: { currentTerm: term(0), votedFor: null, commitIndex: index(0) },
    log,
    configurations: [start],
    flushedIndex: index(0),
    seed: Number(id),
    needsSnapshot: false,
    settings: { heartbeat_ticks: 1, election_ticks: 10, log_entries_before_trim: 1000, log_entries_kept: 500 },
  };
  return { id, name, actor: createActor(chart, { input }).start() };
}

const running = new Map(voters.map((member) => [member.id, startMember(member)]));
let now_ms = 0;
let proposals = 0;

/** Moves the time, and delivers all messages. A message to a stopped member is lost. */
function tick(): void {
  now_ms += 100;
  for (const { actor } of running.values()) actor.send({ type: 'tick', now_ms });
  for (let next = network.shift(); next; next = network.shift()) running.get(next.to)?.actor.send(next.message);
}

/** Waits for a leader, and proposes a command to it. */
function write(command: string) {
  tick();
  const leader = [...running.values()].find(({ actor }) => roleOf(actor.getSnapshot()) === 'leader');
  if (leader === undefined) return write(command);
  const { currentTerm } = leader.actor.getSnapshot().context.hardState;
  console.log(`${leader.name} leads in term ${currentTerm}`);
  proposals++;
  const batch = [{ id: proposals as ProposalId, data: new TextEncoder().encode(command) }];
  leader.actor.send({ type: 'propose', term: currentTerm, batch });
  tick();
  return leader;
}

const first = write('x=1');
console.log(`${first.name} stops`);
running.delete(first.id);
write('x=2');
