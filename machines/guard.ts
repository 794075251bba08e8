/**
 * Checks the rights of what is not logged. [safety] Every way into a node calls it: a read when its wait is over and
 * before any cache, a delegated request at admission, and watchers, inspections and drills when they begin and
 * after each change of rights. A logged command is checked when it is applied (store/apply/handlers.ts).
 */
import { errorOf, type QuorateError } from './common/api/errors.js';
import { declarations, type Request } from './common/api/operations/registry.js';
import { sessionDeclarations, type SessionRequest } from './common/api/operations/sessions.js';
import type { Principal } from './common/api/principal.js';
import { type AuthState, deny, type Rule } from './common/auth/rights.js';

const rules = new Map<string, Rule<never> | 'command'>(
  [...declarations, ...sessionDeclarations].map(({ name, needs }) => [name, needs]),
);

/** The error for a principal that lacks what the request needs, or null. */
export function denial(state: AuthState, principal: Principal, request: Request | SessionRequest): QuorateError | null {
  if (!state.auth.enabled) return null;
  const rule = rules.get(request.op) ?? 'root';
  const error = deny(state, principal, rule === 'command' ? 'user' : rule, request.body as never);
  return error === null ? null : errorOf(error);
}
