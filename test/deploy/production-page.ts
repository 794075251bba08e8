/** The steps of "A cluster in production" in docs/running.md, and the NATS servers that its reader already has. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { blocksOf, root } from '../access/guide-shell.js';

const PAGE = 'docs/running.md';
const blocks = blocksOf(PAGE, {});
const [init = '', copy = '', reload = '', install = '', setup = '', check = '', run = '', ...more] = blocks('sh');
assert.deepEqual(more, [], 'the page has a step that no test follows');

export const page = { init, copy, reload, install, setup, check, run };
export const [includeLine = ''] = /accounts \{ include .*? \}/.exec(readFileSync(join(root, PAGE), 'utf8')) ?? [];
export const [application = ''] = blocks('js');

export const HOSTS = ['a', 'b', 'c', 'd'];
export const hostsFile = `127.0.0.1 localhost\n${HOSTS.map((name, at) => `10.0.0.${at + 1} ${name}\n`).join('')}`;

/** A step that the page shows for n1 on `a`, for the machine with this number. */
export const onMachine = (host: number, step: string): string =>
  step.replaceAll('n1', `n${host}`).replace(/@a\b/g, `@${HOSTS[host - 1]}`);

/** Its users have names that Quorate must leave to them. */
export const natsConfig = (host: number, forRoutes: string): string => `listen: "10.0.0.${host}:4222"
authorization { users: [{ user: "admin", password: "secret" }, { user: "orders", password: "secret" }] }
cluster {
  name: "shop"
  listen: "10.0.0.${host}:6222"
  routes: ${JSON.stringify(HOSTS.slice(0, host - 1).map((name) => `nats-route://${name}:6222`))}
${forRoutes}}
`;

/** Turns the page's `scp` into `cp`. `root` is where the machine's files are. */
export const asLocalCopy = (step: string, root: string): string =>
  step
    .replaceAll('scp ', 'cp ')
    .replace(/root@\w+:$/gm, `${root}/root`)
    .replace(/root@\w+:/g, root);
