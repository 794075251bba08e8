/** The reads that need the archive: a key's changes with their times and users, and the revision at a time. */
import { badRequest, noArchive, QuorateError } from '../../../common/api/errors.js';
import { momentText } from '../../../common/text/moments.js';
import { stampFields } from '../../../common/fields/watch-fields.js';
import type { ResultBody } from '../../../common/operations/registry.js';
import { revision } from '../../../common/raft-types.js';
import type { ArchiveReader } from '../../shared/views/backup-schedule.js';

type Page = ResultBody<'kv.history'>;

/** Adds to each event when it happened, and which user caused it. */
export async function withStamps(archive: ArchiveReader | undefined, page: Page): Promise<Page> {
  if (archive === undefined) return page;
  const stamps = await archive.stamps(page.events.map(({ kv }) => kv.mod_revision));
  const events = page.events.map((event) => {
    const { time_ms, late, user } = stamps.get(event.kv.mod_revision) ?? {};
    return { ...event, ...stampFields(time_ms, late, user) };
  });
  return { ...page, events, archived: true };
}

/** This member's archive cannot tell. After this error, a client asks the other members. */
const cannotTell = (why: string): QuorateError => new QuorateError('FailedPrecondition', `quorate: ${why}`);

/** The store's revision at a time. `latest` is its revision now. */
export async function findRevision(
  archive: ArchiveReader | undefined,
  time_ms: number,
  latest: number,
): Promise<ResultBody<'kv.revision'>> {
  if (time_ms < 0 || Number.isNaN(new Date(time_ms).getTime())) {
    throw badRequest(`time_ms is ${time_ms}; it must be a time in milliseconds since 1970`);
  }
  if (archive === undefined) throw noArchive();
  // [safety] An error of the archive's disk must not pass for one of the store, which ends the node.
  const found = await archive
    .revisionAt(time_ms, latest)
    .catch((error: Error) => Promise.reject(cannotTell(error.message)));
  // The revision is certain only if the next change is known to be after that time. A late stamp is an upper bound.
  const isNextExact = found.next?.late === false;
  if (found.revision < latest && !isNextExact) {
    const known = `at ${momentText(time_ms)} the store was at revision ${found.revision} or later`;
    throw cannotTell(`${known}, but the archive has no exact time for the next change; give a revision`);
  }
  return { revision: revision(latest), revision_then: Math.min(found.revision, latest) };
}
