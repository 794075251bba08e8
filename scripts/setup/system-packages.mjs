/** The set-up's last resort: the system's package manager. It is the only step that changes the system. */
import { spawnSync } from 'node:child_process';
import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';

/** How each package manager gets a package. */
const managers = [
  { program: 'apt-get', before: ['update'], install: ['install', '-y', '--no-install-recommends'] },
  { program: 'dnf', install: ['install', '-y'] },
  { program: 'apk', install: ['add', '--no-cache'] },
  { program: 'pacman', install: ['-Sy', '--noconfirm', '--needed'] },
  { program: 'zypper', install: ['--non-interactive', 'install'] },
  { program: 'brew', install: ['install'], asUser: true },
];

export const findManager = () => managers.find(({ program }) => which(program));

/** Asks first where there is a terminal, and never runs sudo without one. False if it did not install them. */
export async function installSystemPackages(manager, packages) {
  const commands = installCommands(manager, packages);
  const hasTerminal = process.stdin.isTTY && process.stderr.isTTY;
  const isAllowed = hasTerminal ? await askForConsent(commands) : !needsSudo(manager);
  if (!isAllowed) return false;

  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' };
  for (const [program, ...args] of commands) {
    process.stderr.write(`quorate: running ${[program, ...args].join(' ')}\n`);
    const { status, error } = spawnSync(program, args, { env, stdio: ['ignore', 2, 2] });
    if (error !== undefined) process.stderr.write(`quorate: ${program} cannot be started: ${error.code}\n`);
    if (status !== 0) return false;
  }
  return true;
}

export const installByHand = (manager, packages) =>
  `this needs ${packages.join(', ')}. Please run:\n${listed(installCommands(manager, packages))}`;

export function which(program) {
  // Debian keeps servers in sbin, which is on the administrator's PATH only.
  const folders = [...(process.env.PATH ?? '').split(delimiter), '/usr/sbin', '/usr/local/sbin', '/usr/local/bin'];
  return folders.some((folder) => {
    try {
      accessSync(join(folder, program), constants.X_OK);
      return statSync(join(folder, program)).isFile();
    } catch {
      return false; // not in this folder
    }
  });
}

const needsSudo = (manager) => !manager.asUser && process.getuid?.() !== 0;
const listed = (commands) => commands.map((command) => `  ${command.join(' ')}`).join('\n');

function installCommands(manager, packages) {
  const program = needsSudo(manager) ? ['sudo', manager.program] : [manager.program];
  const install = [...program, ...manager.install, ...packages];
  return manager.before === undefined ? [install] : [[...program, ...manager.before], install];
}

/** The end of the input counts as no. */
async function askForConsent(commands) {
  process.stderr.write(
    `quorate: a program is missing that only the system's package manager can get:\n${listed(commands)}\n` +
      'This changes the system, and a package may start a service. Run it? [y/N] ',
  );
  const lines = createInterface({ input: process.stdin });
  const { value: answer = '' } = await lines[Symbol.asyncIterator]().next();
  // An open terminal would keep this process alive.
  lines.close();
  process.stdin.destroy();
  return /^y(es)?$/i.test(answer.trim());
}
