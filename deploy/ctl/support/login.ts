/** Checks the flags that name a user of the cluster, and asks for a missing password. */
import { type Globals, loginOf } from '../globals.js';
import { badArguments } from './command-error.js';
import type { Terminal } from './terminal.js';

export type Login = Pick<Globals, 'user' | 'password' | 'asNatsUser'>;

/** `side` is what the flags' names begin with. */
export async function completeLogin(given: Login, terminal: Terminal, side: '' | 'dest-'): Promise<Login> {
  if (given.user === '') return { user: '', password: '', asNatsUser: given.asNatsUser };
  if (given.asNatsUser !== '') throw badArguments(`--${side}user and --${side}as-nats-user both name a user; give one`);
  const login = loginOf(given);
  if (login.name === '') throw badArguments(`--${side}user has no name before its colon; it takes name[:password]`);
  const password = login.password ?? (await terminal.readSecret(side === '' ? 'Password: ' : 'Destination Password: '));
  if (password !== '') return { user: login.name, password, asNatsUser: '' };
  throw badArguments(`the password of --${side}user is empty; type it at the prompt, or give --${side}password`);
}
