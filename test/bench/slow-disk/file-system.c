// A FUSE file system whose syncs take a chosen time. It works for any program, whereas a preloaded library would miss
// etcd's system calls. The kernel also passes a write with O_DSYNC on as a write and a sync. Nothing is really synced.
//
// Arguments: the directory that holds the files, and the mount point.
// Each line of input sets the microseconds of a sync. The answer has the number of syncs since the last line, and their
// microseconds in all. At the end of the input, the program unmounts and exits.
#define FUSE_USE_VERSION 31
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fuse.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

typedef struct fuse_file_info *File;
typedef const char *Path;

static int root;
static atomic_long sync_us, syncs, synced_us;

static long now_us(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static int on_sync(Path path, int is_only_data, File file) {
  long began_us = now_us();
  usleep(sync_us);
  synced_us += now_us() - began_us;
  syncs++;
  return 0;
}

// All other operations go straight to the directory.

static Path relative(Path path) {
  return path[1] ? path + 1 : ".";
}

static int outcome(long result) {
  return result < 0 ? -errno : result;
}

static void *on_init(struct fuse_conn_info *connection, struct fuse_config *config) {
  config->use_ino = 1;
  config->kernel_cache = 1;
  return NULL;
}

static int on_create(Path path, mode_t mode, File file) {
  int descriptor = openat(root, relative(path), file->flags & ~(O_SYNC | O_DIRECT), mode);
  if (descriptor < 0) return -errno;
  file->fh = descriptor;
  return 0;
}

static int on_open(Path path, File file) {
  return on_create(path, 0, file);
}

static int on_release(Path path, File file) {
  return outcome(close(file->fh));
}

static int on_read(Path path, char *bytes, size_t length, off_t at, File file) {
  return outcome(pread(file->fh, bytes, length, at));
}

static int on_write(Path path, const char *bytes, size_t length, off_t at, File file) {
  return outcome(pwrite(file->fh, bytes, length, at));
}

static int on_truncate(Path path, off_t length, File file) {
  return file ? outcome(ftruncate(file->fh, length)) : -ENOSYS;
}

static int on_allocate(Path path, int mode, off_t at, off_t length, File file) {
  return outcome(fallocate(file->fh, mode, at, length));
}

static int on_stat(Path path, struct stat *found, File file) {
  return outcome(fstatat(root, relative(path), found, AT_SYMLINK_NOFOLLOW));
}

static int on_statfs(Path path, struct statvfs *found) {
  return outcome(fstatvfs(root, found));
}

static int on_mknod(Path path, mode_t mode, dev_t device) {
  return outcome(mknodat(root, relative(path), mode, device));
}

static int on_mkdir(Path path, mode_t mode) {
  return outcome(mkdirat(root, relative(path), mode));
}

static int on_chmod(Path path, mode_t mode, File file) {
  return outcome(fchmodat(root, relative(path), mode, 0));
}

static int on_unlink(Path path) {
  return outcome(unlinkat(root, relative(path), 0));
}

static int on_rmdir(Path path) {
  return outcome(unlinkat(root, relative(path), AT_REMOVEDIR));
}

static int on_rename(Path from, Path to, unsigned flags) {
  return outcome(renameat2(root, relative(from), root, relative(to), flags));
}

static int on_link(Path from, Path to) {
  return outcome(linkat(root, relative(from), root, relative(to), 0));
}

static int on_list(Path path, void *list, fuse_fill_dir_t add, off_t at, File file, enum fuse_readdir_flags flags) {
  DIR *directory = fdopendir(openat(root, relative(path), O_DIRECTORY));
  if (!directory) return -errno;
  for (struct dirent *entry = readdir(directory); entry; entry = readdir(directory)) {
    struct stat found = {.st_ino = entry->d_ino, .st_mode = DTTOIF(entry->d_type)};
    add(list, entry->d_name, &found, 0, 0);
  }
  return closedir(directory);
}

static const struct fuse_operations operations = {
    .fsync = on_sync,
    .fsyncdir = on_sync,
    .init = on_init,
    .create = on_create,
    .open = on_open,
    .release = on_release,
    .read = on_read,
    .write = on_write,
    .truncate = on_truncate,
    .fallocate = on_allocate,
    .getattr = on_stat,
    .statfs = on_statfs,
    .mknod = on_mknod,
    .mkdir = on_mkdir,
    .chmod = on_chmod,
    .unlink = on_unlink,
    .rmdir = on_rmdir,
    .rename = on_rename,
    .link = on_link,
    .readdir = on_list,
};

static void *obey_input(void *fuse) {
  long wanted_us;
  while (scanf("%ld", &wanted_us) == 1) {
    sync_us = wanted_us;
    dprintf(STDOUT_FILENO, "%ld %ld\n", atomic_exchange(&syncs, 0), atomic_exchange(&synced_us, 0));
  }
  fuse_unmount(fuse);
  exit(0);
}

int main(int count, char **arguments) {
  root = open(arguments[1], O_DIRECTORY);
  struct fuse_args options = FUSE_ARGS_INIT(1, arguments);
  struct fuse *fuse = fuse_new(&options, &operations, sizeof operations, NULL);
  if (!fuse || fuse_mount(fuse, arguments[2]) != 0) return 1;
  pthread_t input;
  pthread_create(&input, NULL, obey_input, fuse);
  fuse_loop_mt(fuse, 0);
  return pthread_join(input, NULL);
}
