/**
 * The one check of rights. [safety] Every way into a node calls it: a read when its wait is over and before any cache,
 * another request at admission, and each watcher, inspection and drill when it begins.
 */
import { errorOf, type QuorateError } from './common/api/errors.js';
import { declarations, type Operation } from './common/api/operations/registry.js';
import { sessionDeclarations, type SessionOperation } from './common/api/operations/sessions.js';
import type { Principal } from './common/api/principal.js';

const needs = new Map([...declarations, ...sessionDeclarations].map((each) => [each.name, each.needs]));

/** There are no users, so clients have every right. A principal that is not listed has none. */
const UNRESTRICTED: readonly Principal['type'][] = ['anonymous', 'member'];

/** The error for a principal that lacks what the operation needs, or null. */
export const denial = (principal: Principal, op: Operation | SessionOperation): QuorateError | null =>
  UNRESTRICTED.includes(principal.type) || needs.get(op) === 'nothing' ? null : errorOf('PermissionDenied');
