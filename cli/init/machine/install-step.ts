/** What `install.sh` asks of Quorate, because a shell can neither read YAML nor log in to NATS. */
import { ConfigError } from '../../../server/config/config.js';
import { errorText } from '../../../server/process/error-text.js';
import { directories } from '../options.js';
import { differences } from './differences.js';
import { Installation } from './installation.js';
import { checkNewLogin } from './new-login.js';

/** Yields the lines to print. Scripts outlive their version, so the steps keep their names and their output. */
export async function* runInstallStep(step: string, configPath: string, skipsCheck: boolean): AsyncGenerator<string> {
  const installation = new Installation(configPath, directories.config);
  const [kind, flag = ''] = step.split(':');
  switch (kind) {
    case 'files':
      yield* installation.files;
      break;
    case 'check':
      yield* check(installation, skipsCheck);
      break;
    case 'setting':
      yield installation.configWith(flag, installation.flagsIn(installation.folder)[flag] ?? '');
      break;
    case 'started':
      yield installation.configWith('initial-cluster-state', 'existing');
      break;
    default:
      throw new ConfigError(`--install-step: unknown step ${JSON.stringify(step)}: run the node's install.sh instead`);
  }
}

async function* check(installation: Installation, isSkipped: boolean): AsyncGenerator<string> {
  try {
    yield* differences(installation);
    if (!isSkipped) yield* await checkNewLogin(installation);
  } catch (error) {
    if (isSkipped) return yield `Warning: ${errorText(error)}`;
    throw new ConfigError(
      `${errorText(error)}\nNothing was changed. Correct this, and run the script again. ` +
        'To install the files anyway, set QUORATE_SKIP_CHECK=true',
    );
  }
}
