/**
 * The thread that hashes and compares passwords, one at a time. It has the normal priority, because an operator must be
 * able to log in to an overloaded member.
 */
import { parentPort } from 'node:worker_threads';
import { compareSync, hashSync } from 'bcryptjs';
import type { BcryptJob } from './secrets.js';

parentPort?.on('message', (job: BcryptJob) =>
  parentPort?.postMessage('hash' in job ? compareSync(job.password, job.hash) : hashSync(job.password, job.cost)),
);
