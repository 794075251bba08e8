/** Runs a program to its end, and returns its output. */
import { execFile } from 'node:child_process';

export function run(program: string, ...args: string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(program, args, { maxBuffer: 2 ** 26, timeout: 600_000 }, (error, stdout) => {
      if (error === null) resolve(stdout.trim());
      else reject(new Error(error.message + stdout));
    });
  });
}

export const kubectl = (...args: string[]): Promise<string> => run('kubectl', ...args);
export const ctr = (...args: string[]): Promise<string> => run('ctr', '--namespace=k8s.io', ...args);
