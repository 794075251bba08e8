/** `txn`: comparisons, operations if all of them hold, operations if not; each part ends at an empty line. */
import type { Command } from 'commander';
import type { OpResponse, TxnResponse } from '../../../client/types.js';
import { errorOf } from '../../../common/api/errors.js';
import { limits } from '../../../common/limits.js';
import { omitEmpty } from '../go-format/json.js';
import type { Json, JsonObject } from '../go-format/json.js';
import type { Output } from '../output/printer.js';
import { field, headerFields, headerShape, noHeader } from '../output/response-parts.js';
import { defineCommand } from '../command-context.js';
import type { Run } from '../command-context.js';
import { usageWithExample } from '../command-error.js';
import { boolFlag } from '../command-line/flags.js';
import type { Terminal } from '../terminal/terminal.js';
import { delOutput } from './del.js';
import { getOutput } from './get.js';
import { putOutput } from './put.js';
import { badInput, parseCompare } from './txn-compare.js';
import { parseOperation, txnProgram } from './txn-operation.js';

interface TxnFlags {
  readonly interactive: boolean;
}

const description = `Standard input holds three lists, each ended by an empty line: the conditions, the requests to run
if they all hold, and the requests to run otherwise. A request is a get, put or del.

A condition has the form target("key") op "value". The op is =, !=, < or >. The target is create
(c), mod (m), version (ver), value (val), or lease with an ID in hexadecimal.

This input creates a key, or reads it if it already exists:
  create("owner") = "0"

  put owner alice

  get owner

Examples:
  quoratectl txn < requests.txt
  quoratectl txn --interactive`;

export const txnCommand = (): Command =>
  defineCommand('txn', 'Run a transaction read from standard input', txn)
    .summary(description)
    .addOption(boolFlag('-i, --interactive', false, 'Prompt for each of the three lists'));

const txn: Run<TxnFlags> = async (context, words, { interactive }) => {
  if (words.length > 0) {
    throw usageWithExample('txn command does not accept argument', 'standard input', 'txn < requests.txt');
  }
  context.format();
  const { terminal } = context;
  const prompt = (text: string): void => {
    if (interactive) terminal.out(`${text}\n`);
  };
  const program = txnProgram();
  prompt('compares:');
  const comparisons = await readLines(terminal, parseCompare);
  prompt('success requests (get, put, del):');
  const success = await readLines(terminal, (line) => parseOperation(program, line, terminal));
  prompt('failure requests (get, put, del):');
  const failure = await readLines(terminal, (line) => parseOperation(program, line, terminal));
  const { kv } = await context.client();
  const transaction = kv
    .txn()
    .if(...comparisons)
    .then(...success)
    .else(...failure);
  await context.print(txnOutput, await transaction.commit());
};

/** Only ASCII's white space counts, because each character of a line is a byte. */
const BETWEEN_SPACES = /[^\t-\r ](?:.*[^\t-\r ])?/s;

/** Parses lines up to an empty line. Input that ends before it is an error. */
async function readLines<T>(terminal: Terminal, parse: (line: string) => T | Promise<T>): Promise<T[]> {
  const parsed: T[] = [];
  for (;;) {
    const line = await terminal.readLine();
    if (line === undefined)
      throw badInput('EOF; it takes an empty line (LF or CRLF) at the end of each of the three lists');
    const text = BETWEEN_SPACES.exec(line)?.[0] ?? '';
    if (text === '') return parsed;
    if (parsed.length === limits.txn_ops_setting_max) throw errorOf('TooManyOps');
    parsed.push(await parse(text));
  }
}

type OperationOutput<T> = Required<Omit<Output<T>, 'table'>>;

const txnOutput: OperationOutput<TxnResponse> = {
  simple: ({ succeeded, responses }, hex) => [
    succeeded ? 'SUCCESS' : 'FAILURE',
    ...responses.flatMap((each) => ['', ...outputOf(each).simple(each, hex)]),
  ],
  json: (response, hex) =>
    shape(response, (each) => ({ Response: { [caseOf[each.type]]: outputOf(each).json(each, hex) } })),
  fields: ({ header, succeeded, responses }, hex) => [
    ...headerFields(header, hex),
    field('Succeeded', succeeded),
    ...responses.map(nested).flatMap((each) => outputOf(each).fields(each, hex)),
  ],
  protobuf: (response) => [
    'TxnResponse',
    shape(response, (each) => ({ [caseOf[each.type]]: outputOf(each).protobuf(each)[1] })),
  ],
};

const outputs = { get: getOutput, put: putOutput, delete: delOutput, txn: txnOutput };

/** An operation is printed as its own command prints it. The cast holds only for a response of the same type. */
const outputOf = ({ type }: OpResponse) => outputs[type] as OperationOutput<OpResponse>;

const shape = ({ header, succeeded, responses }: TxnResponse, operationShape: (each: OpResponse) => Json): JsonObject =>
  omitEmpty({ header: headerShape(header), succeeded, responses: responses.map(nested).map(operationShape) });

/** Inside a transaction, etcd's headers carry only the revision. */
const nested = (response: OpResponse): OpResponse => ({
  ...response,
  header: { ...noHeader, revision: response.header.revision },
});

const caseOf = {
  get: 'response_range',
  put: 'response_put',
  delete: 'response_delete_range',
  txn: 'response_txn',
} as const;
