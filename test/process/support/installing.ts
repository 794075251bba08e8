/** What tests need to install packages as users do: npm as they have it. */
import { execFile, spawnSync } from 'node:child_process';
import { promisify } from 'node:util';

export const run = promisify(execFile);

/** Without what the npm that runs the tests tells its scripts: a user's npm starts from nothing. */
const withoutOwnNpm = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^(npm_|NODE_TEST)/i.test(name)),
);
const { stdout: globalConfig } = spawnSync('npm', ['config', 'get', 'globalconfig'], {
  env: withoutOwnNpm,
  encoding: 'utf8',
});
/** npm looks for the machine's settings beside the Node that runs it, or below --prefix: it is told where they are. */
export const plainEnvironment: NodeJS.ProcessEnv = {
  ...withoutOwnNpm,
  npm_config_globalconfig: globalConfig.trim(),
};

export const quietly = ['--no-audit', '--no-fund', '--prefer-offline'];
