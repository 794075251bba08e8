/** The processes of one `quorate up`: its NATS servers and its nodes, which are restarted when they exit. */
import { join } from 'node:path';
import { describeEnd, exitCodes } from '../../server/errors/exit-codes.js';
import { hasEnded } from '../../server/process/process-control.js';
import { realClock } from '../../server/system/clock.js';
import type { NatsServer } from './nats-server.js';
import { nodeCommand } from './node-process.js';
import type { NodeFlags } from './node-process.js';
import { serveStartRequests } from '../../server/process/start-requests.js';
import { supervise } from '../../server/process/supervisor.js';
import type { Ending, Plan, Supervised } from '../../server/process/supervisor.js';
import { NodeLog } from './node-logs.js';

export interface UpOptions {
  /** Whether a process that has exited is restarted. */
  readonly restart: boolean;
  /** Where the nodes' logs are kept. */
  readonly logs: string;
  /** Whether the nodes' logs are also shown on the terminal. */
  readonly showLogs: boolean;
}

export interface NodeEvents {
  /** Called at every start of a node's process. */
  launched(name: string, isRunning: () => boolean): void;
  /** A node has exited because it was removed from the cluster. */
  removed(): void;
}

const drain_max_ms = 10_000;
/** A node that has never served is given up after this many starts, or at once if its configuration is wrong. */
const FIRST_STARTS_MAX = 5;

export class UpCluster {
  /** The nodes that were started and not removed from the cluster. */
  names: readonly string[] = [];
  private readonly natsServers: Supervised[] = [];
  private readonly nodes = new Map<string, Supervised>();
  /** The nodes that have exited and are not restarted, each with the plan that ran it. */
  private readonly leftDown = new Map<string, Plan>();
  /** Resolve when a node serves for the first time, or is left down. */
  private readonly settling: Promise<void>[] = [];
  private readonly warned = new Set<string>();
  private givenUp = 0;
  private stopping = false;
  private readonly end = Promise.withResolvers<number>();
  readonly ended = this.end.promise;

  constructor(private readonly options: UpOptions) {}

  /** Takes over a server that runs. */
  keepNats(server: NatsServer): void {
    const ended = (ending: Ending, pause_ms: number): boolean =>
      this.startAgain(`${server.name} exited: ${describe(ending)}, see ${server.log}`, pause_ms, server.command);
    this.natsServers.push(supervise({ launch: server.launch, ended }, server.process));
  }

  startNode(own: NodeFlags, shared: ReadonlyMap<string, string>, events: NodeEvents): void {
    if (this.stopping) return;
    this.names = [...this.names, own.name];
    const command = nodeCommand(own, shared);
    const { logs, showLogs } = this.options;
    const log = new NodeLog(own.name, join(logs, `${own.name}.log`), showLogs, this.warned);
    let served = false;
    const { promise: settled, resolve: settle } = Promise.withResolvers<void>();
    this.settling.push(settled);
    const launch = () => {
      const child = command.launch((line) => {
        log.line(line);
        if (!line.startsWith('ready: ')) return;
        served = true;
        // Earlier warnings come through another pipe, which may be read later in this turn of the event loop.
        realClock.soon(() => log.served());
        settle();
      });
      serveStartRequests(child, (name) => this.startOnRequest(name));
      events.launched(own.name, () => !this.stopping && !hasEnded(child));
      return child;
    };
    const ended = (ending: Ending, pause_ms: number, times: number): boolean => {
      const what = `${own.name} exited: ${describe(ending)}`;
      const hopeless = !this.options.restart || times >= FIRST_STARTS_MAX || ending.code === exitCodes.badConfiguration;
      if (ending.code === exitCodes.removed) {
        this.names = this.names.filter((name) => name !== own.name);
        events.removed();
      }
      if (isFinal(ending) || (!served && hopeless)) {
        settle();
        this.giveUp(what, ending, command.text);
        return false;
      }
      if (!this.options.restart) this.leftDown.set(own.name, { launch, ended });
      return this.startAgain(what, pause_ms, command.text);
    };
    this.nodes.set(own.name, supervise({ launch, ended }));
  }

  /** [safety] The drill `start` can only repeat a command that has run here. Returns why it is refused, or null. */
  private startOnRequest(name: string): string | null {
    if (this.stopping) return 'quorate up is stopping';
    if (!this.names.includes(name)) return `member must be one of the nodes of quorate up: ${this.names.join(', ')}`;
    const plan = this.leftDown.get(name);
    if (plan === undefined) return `${name} is still running, or cannot be restarted now: see quorate up's output`;
    this.leftDown.delete(name);
    report(`restarting ${name} for a drill`);
    this.nodes.set(name, supervise(plan));
    return null;
  }

  /** Resolves when each node has served, or is left down. */
  async settled(): Promise<void> {
    await Promise.all(this.settling);
  }

  private startAgain(what: string, pause_ms: number, command: string): boolean {
    if (this.options.restart) report(`${what}. Restarting it in ${pause_ms / 1000} s`);
    else report(`${what}. To start it again:\n  ${command}`);
    return this.options.restart;
  }

  private giveUp(what: string, ending: Ending, command: string): void {
    const advice = isFinal(ending) ? '' : `. Once the cause is fixed, start it again:\n  ${command}`;
    report(`${what}. It will not be restarted${advice}`);
    this.givenUp++;
    if (this.givenUp < this.nodes.size) return;
    report('no node can be started: stopping');
    this.end.resolve(exitCodes.failed);
  }

  /** Stops nodes first, so that they can hand over and drain, then NATS. A second call also stops later processes. */
  async stop(): Promise<void> {
    this.stopping = true;
    await Promise.all([...this.nodes.values()].map((node) => node.stop(drain_max_ms)));
    await Promise.all(this.natsServers.map((server) => server.stop(drain_max_ms)));
    this.end.resolve(exitCodes.stopped);
  }
}

/** No node runs on that directory again. */
const isFinal = ({ code }: Ending): boolean => code === exitCodes.damaged || code === exitCodes.removed;

const describe = ({ code, signal, error }: Ending): string =>
  error === undefined ? describeEnd(code, signal) : `it could not be started (${error.message})`;

export function report(what: string): void {
  process.stderr.write(`quorate up: ${what}\n`);
}
