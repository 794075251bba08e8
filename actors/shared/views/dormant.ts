/**
 * An actor is *dormant* while it waits for nothing. It then gets fewer ticks (beat/beat.ts). The beat asks each time,
 * so no actor has to announce that it has work again.
 */
import type { Address } from '../messages/addresses.js';
import type { System } from '../messages/dispatch.js';

const checks = new WeakMap<System, Map<Address, () => boolean>>();

/** An actor that does not call this is never dormant. */
export function dormantWhile(system: System, actor: Address, check: () => boolean): void {
  const ofSystem = checks.get(system) ?? new Map<Address, () => boolean>();
  ofSystem.set(actor, check);
  checks.set(system, ofSystem);
}

export const isDormant = (system: System, actor: Address): boolean => checks.get(system)?.get(actor)?.() ?? false;
