/** Runs a seeded test, and names the seed that fails. */

export async function forSeeds(last: number, run: (seed: number) => unknown): Promise<void> {
  for (let seed = 1; seed <= last; seed++) {
    try {
      await run(seed);
    } catch (cause) {
      throw new Error(`seed ${seed}: ${String(cause)}`, { cause });
    }
  }
}
