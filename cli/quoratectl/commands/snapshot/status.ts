/** `snapshot status`: checks every byte of a snapshot file, and prints what etcdutl prints. */
import { openEtcdFile } from '../../../../store/etcd-file/etcd-file.js';
import { statusOf } from '../../../../store/etcd-file/status.js';
import { formatSize } from '../../go-format/sizes.js';
import { type Output, tabular } from '../../output/printer.js';
import { field } from '../../output/response-parts.js';
import type { CommandContext } from '../../command-context.js';

type Status = ReturnType<typeof statusOf>;

export async function printStatus(context: CommandContext, path: string, skipHashCheck: boolean): Promise<void> {
  context.format();
  const file = await openEtcdFile(path, { hash: skipHashCheck ? 'optional' : 'required' });
  try {
    await context.print(output, statusOf(file));
  } finally {
    await file.close();
  }
}

const output: Output<Status> = {
  ...tabular(({ hash, revision, totalKey, totalSize, version }: Status) => ({
    titles: ['HASH', 'REVISION', 'TOTAL KEYS', 'TOTAL SIZE', 'VERSION'],
    rows: [[hash.toString(16), String(revision), String(totalKey), formatSize(totalSize), version]],
  })),
  json: ({ hash, revision, totalKey, totalSize, version }) => ({ hash, revision, totalKey, totalSize, version }),
  fields: (status) => [
    field('Hash', status.hash),
    field('Revision', status.revision),
    field('Keys', status.totalKey),
    field('Size', status.totalSize),
    field('Version', status.version),
  ],
};
