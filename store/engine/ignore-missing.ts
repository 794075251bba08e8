/** For optional files and directories: `.catch(ignoreMissing)` gives undefined if they are missing. */
export function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}
