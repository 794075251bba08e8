/** The error that a simulation throws when a check fails. */

export class SimulationFailure extends Error {
  override readonly name = 'SimulationFailure';
  constructor(
    /** The check that found it, in a few words. */
    readonly check: string,
    readonly facts: Record<string, unknown>,
  ) {
    super(`${check}: ${print(facts)}`);
  }
}

export function must(holds: boolean, check: string, facts: Record<string, unknown> = {}): asserts holds {
  if (!holds) throw new SimulationFailure(check, facts);
}

/** Any other error than that of a check is the product's own. */
export function failureOf(error: unknown): SimulationFailure {
  if (error instanceof SimulationFailure) return error;
  return new SimulationFailure('a node failed', { error: error instanceof Error ? error.stack : String(error) });
}

const SHOWN_BYTES_MAX = 40;

const print = (facts: unknown): string =>
  JSON.stringify(facts, (_key, value: unknown) => {
    if (typeof value === 'bigint') return `#${value}`;
    if (!(value instanceof Uint8Array)) return value;
    return value.length > SHOWN_BYTES_MAX ? `${value.length} bytes` : Buffer.from(value).toString('latin1');
  });
