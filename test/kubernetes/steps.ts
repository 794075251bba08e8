/** The two parts of a run, inside the namespaces that `main.ts` has made. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runControlPlane } from './control-plane.js';
import { otherProcesses, report } from './processes.js';
import type { Run } from './processes.js';

function runEnvtest(directory: string, controller: string): void {
  const env = {
    ...process.env,
    KUBEBUILDER_ASSETS: join(directory, 'bin'),
    KUBEBUILDER_CONTROLPLANE_START_TIMEOUT: '120s',
    USE_EXISTING_CLUSTER: 'false',
    TMPDIR: directory,
    XDG_CACHE_HOME: directory,
  };
  const { status, stdout, stderr } = spawnSync(controller, ['-test.v', '-test.timeout=4m'], { env, encoding: 'utf8' });
  writeFileSync(join(directory, 'envtest.log'), stderr + stdout);
  assert.ok(status === 0 && stdout.includes('--- PASS'), `the controller's test failed:\n${stdout}`);
  assert.deepEqual(otherProcesses(), [], 'envtest leaves no process behind');
  report("envtest has passed the controller's test, and left no process");
}

const { directory, controller, withKubeadm, isBusy } = JSON.parse(process.argv[2] ?? '') as Run;
if (controller !== undefined) runEnvtest(directory, controller);
if (withKubeadm) await runControlPlane(directory, isBusy);
// The control plane ends with its namespace.
process.exit(0);
