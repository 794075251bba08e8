/** The thread that hashes and compares passwords, one at a time. */
import { constants, setPriority } from 'node:os';
import { parentPort } from 'node:worker_threads';
import { compareSync, hashSync } from 'bcryptjs';
import type { BcryptJob } from './secrets.js';

// On Linux a priority belongs to the thread, so logins get only the time that the node leaves.
if (process.platform === 'linux') setPriority(constants.priority.PRIORITY_LOW);

parentPort?.on('message', (job: BcryptJob) =>
  parentPort?.postMessage('hash' in job ? compareSync(job.password, job.hash) : hashSync(job.password, job.cost)),
);
