// Preloaded into the programs under test. It reports, fails or blocks chosen calls on chosen files.
// The file TRAP_FILE is mapped into memory, so that trap.ts can set the trap while the program runs.
// With NO_SYNC, syncs do nothing.
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

// An effect above zero is an errno.
enum { REPORT = 0, KILL = -1, BLOCK = -2 };

static struct {
  int is_set, skip, times, effect;
  char calls[112], files[896];
} *trap;
static bool no_sync;

// The shim makes its own calls with syscall(), so that they cannot spring the trap.
__attribute__((constructor)) static void map_trap(void) {
  no_sync = getenv("NO_SYNC") != NULL;
  int fd = syscall(SYS_openat, AT_FDCWD, getenv("TRAP_FILE"), O_RDWR);
  if (fd < 0) return;
  trap = mmap(NULL, sizeof *trap, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  close(fd);
}

static bool is_watched(const char *call) {
  return trap && trap->is_set && fnmatch(trap->calls, call, FNM_EXTMATCH) == 0;
}

static bool springs(const char *call, const char *path) {
  if (!is_watched(call) || fnmatch(trap->files, path, FNM_EXTMATCH) != 0) return false;
  if (__sync_fetch_and_sub(&trap->skip, 1) > 0) return false;
  return __sync_fetch_and_sub(&trap->times, 1) > 0;
}

// Returns whether the call must fail.
static bool take_effect(const char *call, const char *path) {
  char line[PATH_MAX + 32];
  syscall(SYS_write, STDERR_FILENO, line, snprintf(line, sizeof line, "TRAP %s %s\n", call, path));
  int effect = trap->effect;
  if (effect == REPORT) return false;
  if (effect == KILL) kill(getpid(), SIGKILL);
  while (effect == BLOCK) pause();
  errno = effect;
  return true;
}

static bool fails(const char *call, const char *path) {
  return springs(call, path) && take_effect(call, path);
}

static bool find_path(int fd, char path[PATH_MAX]) {
  char link[32];
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  ssize_t length = readlink(link, path, PATH_MAX - 1);
  if (length < 0) return false;
  path[length] = '\0';
  char *suffix = strstr(path, " (deleted)");
  if (suffix) *suffix = '\0';
  return true;
}

static bool fd_fails(const char *call, int fd) {
  char path[PATH_MAX];
  return is_watched(call) && find_path(fd, path) && fails(call, path);
}

// A write with O_DSYNC counts as a sync. If it fails, its bytes have reached the page cache but not the disk.
static bool pwrite_fails(int fd, const void *bytes, size_t size, off64_t at) {
  if (!(fcntl(fd, F_GETFL) & O_DSYNC)) return fd_fails("write", fd);
  char path[PATH_MAX];
  if (!is_watched("sync") || !find_path(fd, path) || !springs("sync", path)) return false;
  int unsynced = syscall(SYS_openat, AT_FDCWD, path, O_WRONLY);
  syscall(SYS_pwrite64, unsynced, bytes, size, at);
  close(unsynced);
  return take_effect("sync", path);
}

#define REAL(name) ({ \
  static void *real; \
  if (!real) real = dlsym(RTLD_NEXT, #name); \
  (__typeof__(&name))real; \
})

#define WRAP(type, name, parameters, arguments, is_failing, failure) \
  type name parameters { \
    return is_failing ? failure : REAL(name) arguments; \
  }

#define WRAP_SYNC(name) \
  int name(int fd) { \
    if (fd_fails("sync", fd)) return -1; \
    return no_sync ? 0 : REAL(name)(fd); \
  }

#define WRAP_OPEN(name) \
  int name(const char *path, int flags, ...) { \
    va_list rest; \
    va_start(rest, flags); \
    int mode = va_arg(rest, int); \
    va_end(rest); \
    if (fails(flags & O_CREAT ? "create" : "open", path)) return -1; \
    return REAL(name)(path, no_sync ? flags & ~O_SYNC : flags, mode); \
  }

typedef int (*entry_filter)(const struct dirent64 *);
typedef int (*entry_order)(const struct dirent64 **, const struct dirent64 **);
#undef fread_unlocked

WRAP_SYNC(fsync)
WRAP_SYNC(fdatasync)
WRAP_OPEN(open)
WRAP_OPEN(open64)
WRAP(int, access, (const char *path, int mode), (path, mode), fails("access", path), -1)
WRAP(int, rename, (const char *from, const char *path), (from, path), fails("rename", path), -1)
WRAP(int, link, (const char *from, const char *path), (from, path), fails("link", path), -1)
WRAP(int, symlink, (const char *from, const char *path), (from, path), fails("link", path), -1)
WRAP(int, unlink, (const char *path), (path), fails("unlink", path), -1)
WRAP(int, rmdir, (const char *path), (path), fails("unlink", path), -1)
WRAP(int, mkdir, (const char *path, mode_t mode), (path, mode), fails("mkdir", path), -1)
WRAP(DIR *, opendir, (const char *path), (path), fails("list", path), NULL)
WRAP(int, scandir64, (const char *path, struct dirent64 ***list, entry_filter filter, entry_order order),
     (path, list, filter, order), fails("list", path), -1)
WRAP(int, ftruncate, (int fd, off_t size), (fd, size), fd_fails("truncate", fd), -1)
WRAP(int, ftruncate64, (int fd, off64_t size), (fd, size), fd_fails("truncate", fd), -1)
WRAP(ssize_t, write, (int fd, const void *from, size_t size), (fd, from, size), fd_fails("write", fd), -1)
WRAP(ssize_t, writev, (int fd, const struct iovec *from, int count), (fd, from, count), fd_fails("write", fd), -1)
WRAP(ssize_t, pwrite, (int fd, const void *from, size_t size, off_t at), (fd, from, size, at),
     pwrite_fails(fd, from, size, at), -1)
WRAP(ssize_t, pwrite64, (int fd, const void *from, size_t size, off64_t at), (fd, from, size, at),
     pwrite_fails(fd, from, size, at), -1)
WRAP(ssize_t, read, (int fd, void *to, size_t size), (fd, to, size), fd_fails("read", fd), -1)
WRAP(ssize_t, pread, (int fd, void *to, size_t size, off_t at), (fd, to, size, at), fd_fails("read", fd), -1)
WRAP(ssize_t, pread64, (int fd, void *to, size_t size, off64_t at), (fd, to, size, at), fd_fails("read", fd), -1)
WRAP(size_t, fread_unlocked, (void *to, size_t size, size_t count, FILE *file), (to, size, count, file),
     fd_fails("read", fileno(file)), 0)
