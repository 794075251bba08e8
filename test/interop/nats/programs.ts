/** How tests run the Go and Python programs of examples/, and when they skip them. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { buildGoProgram, hasGoPackage } from '../go-program.js';
import { projectRoot } from '../../support/directories.js';

export const python = join(projectRoot, 'examples', 'python', 'main.py');
export const pythonProducer = join(projectRoot, 'examples', 'python', 'produce.py');
export const pythonEnvironment = {
  ...process.env,
  PYTHONPATH: join(projectRoot, '.cache', 'python'),
  PYTHONDONTWRITEBYTECODE: '1',
};
const lacksPython = spawnSync('python3', ['-c', 'import nats.aio'], { env: pythonEnvironment }).status !== 0;
export const withPython = { skip: lacksPython && "Python's NATS client is not installed here (nats-py)" };

export const buildGo = () => buildGoProgram('examples/go', 'example-go');
const lacksGo = !hasGoPackage('github.com/nats-io/nats.go') || spawnSync('go', ['version']).status !== 0;
export const withGo = { skip: lacksGo && "Go's NATS client is not installed here (golang-github-nats-io-go-nats-dev)" };
