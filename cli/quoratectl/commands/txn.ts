/** `txn`: comparisons, operations if all of them hold, operations if not; each part ends at an empty line. */
import type { Command } from 'commander';
import type { OpResponse, TxnResponse } from '../../../client/types.js';
import { omitEmpty } from '../go-format/json.js';
import type { Json, JsonObject } from '../go-format/json.js';
import type { Output } from '../output/printer.js';
import { field, headerFields, headerShape, noHeader } from '../output/response-parts.js';
import { defineCommand } from '../command-context.js';
import type { Run } from '../command-context.js';
import { wrongWords } from '../command-error.js';
import { boolFlag } from '../command-line/flags.js';
import type { Terminal } from '../terminal/terminal.js';
import { delOutput } from './del.js';
import { getOutput } from './get.js';
import { putOutput } from './put.js';
import { badInput, parseCompare } from './txn-compare.js';
import { parseOperation } from './txn-operation.js';

interface TxnFlags {
  readonly interactive: boolean;
}

const description = `Txn reads multiple requests from standard input and applies them as a single atomic transaction.

A transaction consists of three components:
1) a list of conditions,
2) a list of requests to apply if all the conditions are true,
3) a list of requests to apply if any condition is false.

Each list ends at an empty line. Example interactive stdin usage:

---
quoratectl txn -i
# compares:
mod("key1") > "0"

# success requests (get, put, del):
put key1 "overwrote-key1"

# failure requests (get, put, del):
put key1 "created-key1"
put key2 "some extra key"
---

A condition is target("key") op "value": the target is one of c|create, m|mod, ver|version, val|value and
lease (its value in hexadecimal), op is one of =, !=, < and >.`;

export const txnCommand = (): Command =>
  defineCommand('txn', 'Txn processes all the requests in one transaction', txn)
    .usage('[options]')
    .summary(description)
    .addOption(boolFlag('-i, --interactive', false, 'Input transaction in interactive mode'));

const txn: Run<TxnFlags> = async (context, words, { interactive }) => {
  if (words.length > 0) {
    throw wrongWords('txn command does not accept argument', 'standard input', 'txn < requests.txt');
  }
  context.format();
  const { terminal } = context;
  const prompt = (text: string): void => {
    if (interactive) terminal.out(`${text}\n`);
  };
  prompt('compares:');
  const comparisons = await readLines(terminal, parseCompare);
  prompt('success requests (get, put, del):');
  const success = await readLines(terminal, (line) => parseOperation(line, terminal));
  prompt('failure requests (get, put, del):');
  const failure = await readLines(terminal, (line) => parseOperation(line, terminal));
  const { kv } = await context.client();
  const transaction = kv
    .txn()
    .if(...comparisons)
    .then(...success)
    .else(...failure);
  await context.print(txnOutput, await transaction.commit());
};

/** Parses lines up to an empty one. Input that ends before it is an error. */
async function readLines<T>(terminal: Terminal, parse: (line: string) => T | Promise<T>): Promise<T[]> {
  const parsed: T[] = [];
  for (;;) {
    const line = await terminal.readLine();
    if (line === undefined) throw badInput('EOF; it takes an empty line at the end of each of the three lists');
    const text = line.replace(/^[\t\n\v\f\r ]+|[\t\n\v\f\r ]+$/g, '');
    if (text === '') return parsed;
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

/** An operation is printed as its own command prints it. The result fits only the response that selected it. */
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
