/** Users and roles as far as the simulation uses them: changes that succeed, and users who put keys. */
import type { Command, CommandBody } from '../../../common/operations/commands.js';

interface Grant {
  readonly access: string;
  readonly key: Uint8Array;
  readonly range_end: Uint8Array;
}

export class AuthModel {
  #enabled = false;
  /** Each as `user role`. */
  readonly #memberships = new Set<string>();
  /** A role has one permission, for a range with an end. */
  readonly #grants = new Map<string, Grant>();

  denial({ principal, operation }: Command): 'UserEmpty' | 'PermissionDenied' | null {
    if (!this.#enabled || principal?.type === 'member') return null;
    if (principal === undefined) return 'UserEmpty';
    const has = (role: string): boolean => this.#memberships.has(`${principal.name} ${role}`);
    const allows = ({ access, key, range_end }: Grant): boolean =>
      operation.type === 'put' &&
      access !== 'read' &&
      Buffer.compare(key, operation.put.key) <= 0 &&
      Buffer.compare(operation.put.key, range_end) < 0;
    return has('root') || [...this.#grants].some(([role, grant]) => has(role) && allows(grant))
      ? null
      : 'PermissionDenied';
  }

  /** False for a command that is about something else. */
  apply(operation: CommandBody): boolean {
    if (operation.type === 'auth.enable') this.#enabled = true;
    if (operation.type === 'auth.usergrantrole') this.#memberships.add(`${operation.name} ${operation.role}`);
    if (operation.type === 'auth.userrevokerole') this.#memberships.delete(`${operation.name} ${operation.role}`);
    if (operation.type === 'auth.rolegrantpermission') this.#grants.set(operation.role, operation);
    if (operation.type === 'auth.rolerevokepermission' || operation.type === 'auth.roledelete') {
      this.#grants.delete(operation.role);
    }
    return operation.type.startsWith('auth.');
  }
}
