/** Lets a command that makes many requests wait for the cluster's rate limits, instead of stopping halfway. */
import { withinLimits } from '../../../client/connection/wait.js';

export type Paced = <T>(request: () => Promise<T>) => Promise<T>;

export const pacer =
  (client: object, report: (progress: string) => void): Paced =>
  (request) =>
    withinLimits(client, request, { report });
