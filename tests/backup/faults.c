// Faults for a program that is started with this library in LD_PRELOAD. They are switched by
// symbolic links in the folder $FAULTS, so a test can change them while the program runs:
//
//   clock -> N   the wall clock is N seconds ahead
//   free -> N    each disk says that it has N MiB free
//   full -> 1    each write to a file fails, because the disk is full
//   hang -> 1    the next write to a file named making.tmp, a new snapshot, never returns. It
//                removes the link, so only one of several programs with this folder hangs
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static long fault(const char* name) {
  const char* folder = getenv("FAULTS");
  if (folder == NULL) return 0;
  const int earlier_error = errno;
  char path[4096], value[32] = "";
  snprintf(path, sizeof(path), "%s/%s", folder, name);
  const ssize_t size = readlink(path, value, sizeof(value) - 1);
  errno = earlier_error;
  return size > 0 ? atol(value) : 0;
}

int clock_gettime(clockid_t clock, struct timespec* time) {
  const long result = syscall(SYS_clock_gettime, clock, time);
  if (result == 0 && clock == CLOCK_REALTIME) time->tv_sec += fault("clock");
  return (int)result;
}

int statvfs(const char* path, struct statvfs* status) {
  int (*real)(const char*, struct statvfs*) = dlsym(RTLD_NEXT, "statvfs");
  const int result = real(path, status);
  const long mebibytes = fault("free");
  if (result == 0 && mebibytes != 0)
    status->f_bavail = status->f_bfree = (mebibytes << 20) / status->f_frsize;
  return result;
}

static void hang_at_snapshot(int file) {
  char path[4096], name[4096] = "";
  snprintf(path, sizeof(path), "/proc/self/fd/%d", file);
  if (readlink(path, name, sizeof(name) - 1) < 0 || strstr(name, "/making.tmp") == NULL) return;
  snprintf(path, sizeof(path), "%s/hang", getenv("FAULTS"));
  if (unlink(path) != 0) return;
  for (;;) pause();
}

ssize_t pwrite(int file, const void* bytes, size_t size, off_t offset) {
  if (fault("hang") != 0) hang_at_snapshot(file);
  if (fault("full") == 0) return syscall(SYS_pwrite64, file, bytes, size, offset);
  errno = ENOSPC;
  return -1;
}
