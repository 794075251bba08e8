/** Long repetitions have two sizes. `.ci/run` sets `TEST_SIZE=small`, except for the files of `npm test`. */

const isSmall = process.env['TEST_SIZE'] === 'small';

export const bySize = <T>(small: T, full: T): T => (isSmall ? small : full);

/** The `skip` of a test that has no small size. */
export const leftToNightly = isSmall && 'left to the nightly run';
