/** Builds deploy/Dockerfile into an OCI archive, with buildah and without a container engine. */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { debianRoot } from './debian.mjs';
import { inTemporaryFolder, releaseFolder, run } from './tools.mjs';

/** Needs this machine's tarball in release/. `base` is an image in a registry, or a tar file of a root file system. */
export function buildImage({ version, base = debianRoot() }) {
  inTemporaryFolder((folder) => {
    // vfs and chroot work inside a container too.
    const storage = [`--root=${folder}/images`, `--runroot=${folder}/run`, '--storage-driver=vfs'];
    const buildah = (...words) => run('buildah', [...storage, ...words]);
    const image = join(folder, 'image.tar');
    try {
      const from = /\.tar(\.\w+)?$/.test(base) ? importRoot(buildah, base) : base;
      buildah(
        ...['build', '--quiet', '--isolation=chroot', '--disable-compression=false', '--file=deploy/Dockerfile'],
        ...['--build-context=archive=.', `--build-arg=BASE=${from}`, `--build-arg=VERSION=${version}`],
        `--tag=oci-archive:${image}:localhost/quorate:${version}`,
        '.',
      );
      copyFileSync(image, join(releaseFolder, `quorate-${version}-image-${process.arch}.oci.tar`));
    } finally {
      // Without root, only buildah can remove the files of an image's other users.
      buildah('rmi', '--all', '--force');
    }
  });
}

function importRoot(buildah, path) {
  const container = buildah('from', 'scratch');
  buildah('add', '--quiet', container, path, '/');
  return buildah('commit', '--quiet', '--rm', container);
}
