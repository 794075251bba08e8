/** Starts the released image as `docker run --read-only --cap-drop ALL` would. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { bind, newFolder, releasedFile, run, startContainer, unpack } from '../containers.js';
import type { Container, Plan } from '../containers.js';

interface Blob {
  readonly digest: string;
}

interface Config {
  readonly User: string;
  readonly Env: readonly string[];
  readonly Entrypoint: readonly string[];
  readonly WorkingDir: string;
}

interface Options extends Partial<Pick<Plan, 'mounts' | 'host' | 'memory_bytes'>> {
  readonly entrypoint?: string;
  readonly user?: string;
  readonly env?: readonly string[];
  /** The volume at /data. */
  readonly data?: string;
}

const layout = unpack(releasedFile(`image-${process.arch}.oci.tar`));
const pathOf = ({ digest }: Blob): string => join(layout, 'blobs', ...digest.split(':'));
const readJson = (path: string): unknown => JSON.parse(readFileSync(path, 'utf8'));
const { manifests } = readJson(join(layout, 'index.json')) as { manifests: [Blob] };
const manifest = readJson(pathOf(manifests[0])) as { config: Blob; layers: Blob[] };
const root = unpack(...manifest.layers.map(pathOf));

export const { config } = readJson(pathOf(manifest.config)) as { config: Config };

/** As in Docker, it begins with the owner and the mode of the image's directory. */
export function newVolume(path: string): string {
  const volume = newFolder();
  run('cp', '--archive', '--no-target-directory', join(root, path), volume);
  return volume;
}

export function runImage(words: readonly string[], options: Options = {}): Container {
  const { entrypoint = config.Entrypoint, user = config.User, data = newVolume('/data') } = options;
  const [uid, gid] = user.split(':').map(Number);
  return startContainer({
    root: { path: root, readonly: true },
    process: {
      args: [entrypoint, words].flat(),
      env: [...config.Env, ...(options.env ?? [])],
      cwd: config.WorkingDir,
      user: { uid, gid },
      noNewPrivileges: true,
    },
    mounts: [
      { destination: '/sys/fs/cgroup', type: 'cgroup', source: 'cgroup', options: ['ro'] },
      bind(data, '/data', 'rw'),
      ...(options.mounts ?? []),
    ],
    host: options.host,
    memory_bytes: options.memory_bytes,
  });
}
