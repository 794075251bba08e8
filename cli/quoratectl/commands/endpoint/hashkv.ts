/** `endpoint hashkv`: the hash of each member's key history. */
import type { Command } from 'commander';
import type { HashKvResponse } from '../../../../client/types.js';
import { omitEmpty } from '../../go-format/json.js';
import type { Json } from '../../go-format/json.js';
import { quoteText } from '../../go-format/quote.js';
import { tabular } from '../../output/printer.js';
import type { Output } from '../../output/printer.js';
import { field, headerFields, headerShape } from '../../output/response-parts.js';
import type { Rows } from '../../output/table.js';
import { defineCommand } from '../../command-context.js';
import type { Run } from '../../command-context.js';
import { requestEach } from './each-member.js';
import type { MemberResponse } from './each-member.js';
import { revisionFlag, revisionOf } from '../history/revision-flag.js';

export const hashKvCommand = (): Command =>
  defineCommand('hashkv', "Print a hash of each member's keys and history", hashKv).addOption(
    revisionFlag('--rev', 'Hash up to this revision or time (default: the latest)'),
  );

const hashKv: Run<{ readonly rev: number | Date }> = async (context, _words, flags) => {
  const rev = await revisionOf(context, flags.rev);
  const client = await context.client();
  const { answers, failed } = await requestEach(context, 'hash', (endpoint) =>
    client.maintenance.hashKv(endpoint, rev),
  );
  await context.print(hashOutput, answers);
  if (failed !== undefined) throw failed;
};

const hashRows = (list: readonly MemberResponse<HashKvResponse>[]): Rows => ({
  titles: ['ENDPOINT', 'HASH', 'HASH REVISION'],
  rows: list.map(({ endpoint, response }) => [endpoint, String(response.hash), String(response.hashRevision)]),
});

const hashOutput: Output<readonly MemberResponse<HashKvResponse>[]> = {
  ...tabular(hashRows),
  json: (list) => list.map(({ endpoint, response }) => ({ Endpoint: endpoint, HashKV: hashShape(response) })),
  fields: (list, hex) => list.flatMap((each) => hashFields(each, hex)),
};

const hashShape = (response: HashKvResponse): Json =>
  omitEmpty({
    header: headerShape(response.header),
    hash: response.hash,
    compact_revision: response.compactRevision,
    hash_revision: response.hashRevision,
  });

const hashFields = ({ endpoint, response }: MemberResponse<HashKvResponse>, hex: boolean): string[] => [
  ...headerFields(response.header, hex),
  field('Endpoint', quoteText(endpoint)),
  field('Hash', response.hash),
  field('HashRevision', response.hashRevision),
  '',
];
