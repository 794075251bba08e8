/** A fake cluster with given responses, and a way to run command lines against it. */
import { type Commit, txnBuilder } from '../../../client/txn.js';
import type {
  Cluster,
  Kv,
  Maintenance,
  MemberListResponse,
  ResponseHeader,
  StatusResponse,
} from '../../../client/types.js';
import type { Connection } from '../../../cli/quoratectl/cluster/connect.js';
import { runCommandLine, type RunOptions } from '../../../cli/quoratectl/run.js';
import { type ScriptedTerminal, scriptedTerminal } from './scripted-terminal.js';
import { only } from '../../model/replace.js';

export const header: ResponseHeader = {
  clusterId: 14841639068965178418n,
  memberId: 10276657743932975437n,
  revision: 13,
  raftTerm: 2,
  raftIndex: 20,
};

const members: MemberListResponse = {
  header,
  members: ['n1', 'n2', 'n3'].map((name, index) => ({
    id: 0x8211f1d0f64f3269n + BigInt(index),
    name,
    peerUrls: [`nats:_quorate.quorate.peer.${name}`],
    clientUrls: [],
    isLearner: index === 2,
  })),
};

export const status: StatusResponse = {
  header,
  name: 'n1',
  version: '0.1.0',
  storageVersion: '3.6.0',
  dbSize: 24576,
  dbSizeInUse: 16384,
  dbSizeQuota: 2147483648,
  leader: header.memberId,
  raftIndex: 8,
  raftTerm: 2,
  raftAppliedIndex: 8,
  isLearner: false,
  errors: [],
  role: 'leader',
  revision: 13,
};

/** The client's calls, without their groups. A transaction is given as the request that it becomes. */
export type Answers = Omit<Kv, 'txn'> & { txn: Commit } & Cluster &
  Maintenance &
  Omit<Connection, 'kv' | 'cluster' | 'maintenance'>;

export function fakeCluster(answers: Partial<Answers> = {}): Connection {
  const all = only<Answers>({
    memberList: async () => members,
    runningMembers: async () => [],
    status: async () => status,
    hashKv: async () => ({ header, hash: 2064120424, compactRevision: -1, hashRevision: 13 }),
    usage: () => Promise.reject(new Error('no usage is scripted')),
    defragment: async () => ({ header }),
    lease: only({}),
    close: async () => undefined,
    ...answers,
  });
  const kv = only<Kv>({ ...all, txn: () => txnBuilder(all.txn) });
  const connection = only<Connection>({ ...all, kv, cluster: all, maintenance: all });
  return Object.assign(connection, { absence: answers.absence });
}

export interface CtlResult {
  readonly stdout: string;
  readonly stderr: string;
  readonly code: number;
}

export interface CtlSetup {
  readonly cluster?: Partial<Answers>;
  readonly stdin?: string | Buffer;
  readonly environment?: RunOptions['environment'];
  /** In place of the fake cluster. */
  readonly connect?: RunOptions['connect'];
  readonly terminal?: ScriptedTerminal;
}

/** Runs a command line in this process, by default against a fake cluster. */
export async function runCtl(words: readonly string[], setup: CtlSetup = {}): Promise<CtlResult> {
  const { terminal = scriptedTerminal(setup.stdin), environment = {} } = setup;
  const connect = setup.connect ?? (async () => fakeCluster(setup.cluster));
  const code = await runCommandLine(words, { terminal, environment, connect });
  return { stdout: terminal.stdout().toString(), stderr: terminal.stderr(), code };
}
