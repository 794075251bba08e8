/** `quorate init`: writes all that a production cluster needs into a folder, and prints the next commands. */
import { join } from 'node:path';
import type { Given } from '../../server/config/config.js';
import { quoted } from '../../server/config/spellings.js';
import { exitCodes } from '../../server/process/exit-codes.js';
import { clientFiles, hasNatsPort } from './client-files.js';
import { writeFolder } from './folder.js';
import { nscCommands, USERS_FILE, usersFile } from './nats-users.js';
import { nodeFiles } from './node-files.js';
import { makePlan, type Plan } from './plan.js';
import { setupScript } from './scripts.js';

/** An instruction, and its commands. */
type Step = readonly [text: string, ...commands: string[]];

const STEPS_FILE = 'README.txt';

export async function init(given: Given, [folder = '']: readonly string[]): Promise<number> {
  const plan = makePlan(given, folder);
  const steps = nextSteps(plan);
  await writeFolder(plan.folder, [
    ...plan.members.flatMap((name) => nodeFiles(plan, name)),
    ...clientFiles(plan),
    ...(plan.nats === 'passwords' ? [await usersFile(plan)] : []),
    { path: 'setup.sh', content: setupScript(plan) },
    { path: STEPS_FILE, content: steps },
  ]);
  const { length } = plan.members;
  if (length % 2 === 0) {
    process.stderr.write(`Warning: ${length} members tolerate no more failures than ${length - 1}.\n`);
  }
  const summary = `Created ${plan.folder}. It holds the cluster's secrets, so keep it safe.`;
  await new Promise((written) =>
    process.stdout.write(`${summary} ${STEPS_FILE} has these steps:\n\n${steps}`, written),
  );
  return exitCodes.stopped;
}

function nextSteps(plan: Plan): string {
  const inFolder = (path: string): string => quoted(join(plan.folder, path));
  const [first = ''] = plan.members;
  const ctl = `quoratectl --context ${plan.context}`;
  const move: Step = [`Move ${quoted(plan.folder)} to the machine of ${first}, and continue there as root.`];
  const steps: readonly Step[] = [
    ...natsSteps(plan),
    [
      "Install Quorate on each member's machine, and copy the member's folder to it:",
      ...plan.members.map((name) => `scp -r ${inFolder(join('nodes', name))} root@HOST:`),
    ],
    [
      "Run each member's script as root on its machine. The scripts wait for each other.",
      ...plan.members.map((name) => `sh ${name}/install.sh`),
    ],
    ...(hasNatsPort(plan) ? [] : [move]),
    ['Save the context for quoratectl, add the users, and enable authentication:', `sh ${inFolder('setup.sh')}`],
    ['Check the cluster, and save a first backup:', `${ctl} doctor`, `${ctl} snapshot save first.db`],
    ...appSteps(plan),
  ];
  const shown = ([text, ...commands]: Step, at: number): string =>
    [`${at + 1}. ${text}`, ...commands.map((command) => `     ${command}`), ''].join('\n');
  return steps.map(shown).join('\n');
}

function natsSteps(plan: Plan): readonly Step[] {
  if (plan.nats === 'own') return [];
  if (plan.nats === 'operator') return [['Create the NATS account and its users:', ...nscCommands(plan)]];
  const file = quoted(join(plan.folder, USERS_FILE));
  return [
    [
      `Copy ${file} beside the configuration of each NATS server. Then add what fits the server:\n` +
        `   - If its applications are in accounts, add this to its accounts block:  include "${USERS_FILE}"\n` +
        `   - If it has a list of users, and no JetStream, add this line:  accounts { include "${USERS_FILE}" }\n` +
        '   - Otherwise, follow "A server without accounts" in docs/reference/access.md.\n' +
        '     A first account would turn off JetStream, or lock out your clients.',
    ],
    [
      "Check each NATS server's configuration, and reload it:",
      'nats-server -t -c /etc/nats/nats.conf && nats-server --signal reload',
    ],
  ];
}

function appSteps(plan: Plan): readonly Step[] {
  if (plan.apps.length === 0) return [];
  const login = `Give each application its login, which is in ${quoted(join(plan.folder, 'apps'))}.`;
  if (hasNatsPort(plan)) return [[login]];
  return [[`${login}\n   Without --cert-file, the nodes serve only etcd clients on their own machines.`]];
}
