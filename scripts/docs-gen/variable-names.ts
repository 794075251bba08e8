/** The source of server/config/variable-names.ts. */
import { contextOptions } from '../../cli/inspect-context.js';
import { variableOptions } from '../../cli/check-variables.js';
import { initOptions } from '../../cli/init/options.js';
import { podOptions } from '../../cli/pod/options.js';
import { globalVariables } from '../../cli/quoratectl/globals.js';
import { restoreOptions } from '../../cli/restore/options.js';
import { upOptions } from '../../cli/up/up.js';
import { inspectOptions } from '../../inspector/inspect.js';
import { replicaOptions } from '../../replica/options.js';
import { environmentName } from '../../server/config/config.js';
import { gatewayOptions } from '../../server/gateway/gateway.js';
import { serveOptions } from '../../server/options/node-options.js';
import { testServerOptions } from '../../test-kit/test-server/options.js';

const allOptions = [
  ...[contextOptions, variableOptions, initOptions, podOptions, restoreOptions, upOptions],
  ...[inspectOptions, replicaOptions, gatewayOptions, serveOptions, testServerOptions],
];

export function variableNames(): string {
  const names = new Set([...allOptions.flatMap(Object.keys).map(environmentName), ...globalVariables()]);
  return [
    '/** The variables of all our programs, so that none must load the others. `npm run draw` writes this file. */',
    'export const VARIABLES: readonly string[] = [',
    ...[...names].sort().map((name) => `  '${name}',`),
    '];\n',
  ].join('\n');
}
