/** Small limits let a few keys take the paths that millions take in production. */
import type { TestContext } from 'node:test';
import { limits } from '../../common/limits.js';

/** Changes the limits until the test ends. */
export function setLimits(t: TestContext, changed: Partial<Record<keyof typeof limits, number>>): void {
  const before = { ...limits };
  Object.assign(limits, changed);
  t.after(() => Object.assign(limits, before));
}
