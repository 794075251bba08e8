/** The entry point `quorate/testing`: a whole cluster inside a unit test. See docs/testing-your-code.md. */
export { testCluster } from './test-cluster.js';
export type * from './types.js';
