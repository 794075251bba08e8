/** Commands as tuples: compact arrays in a fixed order, so that equal commands are equal bytes on every member. */
import type { Command, CommandBody, RequestId } from '../api/store-types.js';
import { type ErrorName, errors } from '../api/errors.js';
import { unreachable } from '../base/invariant.js';
import { isLeaseOperation, leaseFromTuple, leaseToTuple } from './lease-codec.js';
import {
  deleteFromTuple,
  deleteToTuple,
  operationKinds as kind,
  putFromTuple,
  putToTuple,
  txnFromTuple,
  txnToTuple,
} from './operation-codec.js';
import { bytes, count, integer, list, refuse, type Tuple, tuple, text, UnknownVersionError } from './decode-checks.js';
import { makesLease } from '../api/transactions.js';

/**
 * [safety] A logged command begins with its version, and a member stops at one that it does not know. Version 2 adds
 * leases. A command that version 1 can express is written as version 1.
 */
const COMMAND_VERSION = 2;

export function commandToTuple(command: Command): Tuple {
  return [
    versionOf(command.operation),
    requestToTuple(command.request),
    command.refused,
    operationToTuple(command.operation),
  ];
}

export function commandFromTuple(value: unknown): Command {
  const values = list(value, 'command');
  const version = count(values[0], 'command.version');
  if (version < 1 || version > COMMAND_VERSION) throw new UnknownVersionError('command', version, COMMAND_VERSION);
  const [, request, refused, operation] = tuple(values, 4, 'command');
  return {
    request: requestFromTuple(request),
    refused: refused === null ? null : errorNameFrom(refused),
    operation: operationFromTuple(operation),
  };
}

function versionOf(operation: CommandBody): number {
  if (operation.type === 'txn') return makesLease(operation.txn) ? 2 : 1;
  return isLeaseOperation(operation) || (operation.type === 'put' && operation.put.ttl_ms > 0) ? 2 : 1;
}

function errorNameFrom(value: unknown): ErrorName {
  const name = text(value, 'command.refused');
  if (Object.hasOwn(errors, name)) return name as ErrorName;
  return refuse('command.refused', 'the name of an error', value);
}

function requestToTuple(request: RequestId | null): Tuple | null {
  return request === null ? null : [request.client, request.number, request.since];
}

function requestFromTuple(value: unknown): RequestId | null {
  if (value === null) return null;
  const [client, number, since] = tuple(value, 3, 'request');
  return {
    client: bytes(client, 'request.client'),
    // Earlier versions logged negative ones, and such a log must open.
    number: integer(number, 'request.number'),
    since: integer(since, 'request.since'),
  };
}

function operationToTuple(operation: CommandBody): Tuple {
  switch (operation.type) {
    case 'put':
      return putToTuple(operation.put);
    case 'delete':
      return deleteToTuple(operation.delete);
    case 'txn':
      return txnToTuple(operation.txn, 1);
    case 'compact':
      return [kind.compact, operation.revision];
    case 'lease.grant':
    case 'lease.revoke':
    case 'lease.checkpoint':
      return leaseToTuple(operation);
    default:
      return unreachable(operation);
  }
}

function operationFromTuple(value: unknown): CommandBody {
  const values = list(value, 'operation');
  switch (values[0]) {
    case kind.put:
      return { type: 'put', put: putFromTuple(values) };
    case kind.delete:
      return { type: 'delete', delete: deleteFromTuple(values) };
    case kind.txn:
      return { type: 'txn', txn: txnFromTuple(values, 1) };
    case kind.compact:
      return { type: 'compact', revision: integer(tuple(values, 2, 'compact')[1], 'compact.revision') };
    case kind.lease:
      return leaseFromTuple(values);
    default:
      return refuse('operation', 'a put, delete, txn, compact or a word on leases', values[0]);
  }
}
