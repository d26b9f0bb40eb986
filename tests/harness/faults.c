// Faults for a program that is started with this library in LD_PRELOAD. Their switches are in the
// file $FAULTS, which is mapped into memory. So a test can change them while the program runs, and
// a fault that is off costs no system call. faults.py builds the library, and explains each switch.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// The fields have the same order as NAMES in faults.py.
struct Switches {
  _Atomic int64_t clock, free, full, hang, cold_read_us, delayed_reads;
};

// Other libraries may call the functions below before this library is initialized.
static struct Switches all_off;
static struct Switches* switches = &all_off;
static int (*real_clock_gettime)(clockid_t, struct timespec*);

__attribute__((constructor)) static void map_switches(void) {
  real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
  const char* path = getenv("FAULTS");
  if (path == NULL) return;
  const int file = open(path, O_RDWR);
  void* mapped = mmap(NULL, sizeof(*switches), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (mapped == MAP_FAILED) abort();
  close(file);
  switches = mapped;
}

// Tells whether the path of an open file ends in `suffix`, also if the file has been deleted.
static int has_suffix(int file, const char* suffix) {
  char link[32], path[4096] = "";
  snprintf(link, sizeof(link), "/proc/self/fd/%d", file);
  if (readlink(link, path, sizeof(path) - 1) < 0) return 0;
  const char* deleted = strstr(path, " (deleted)");
  const size_t size = deleted != NULL ? (size_t)(deleted - path) : strlen(path);
  const size_t suffix_size = strlen(suffix);
  return size >= suffix_size && memcmp(path + size - suffix_size, suffix, suffix_size) == 0;
}

int clock_gettime(clockid_t clock, struct timespec* time) {
  const int result = real_clock_gettime != NULL ? real_clock_gettime(clock, time)
                                                : (int)syscall(SYS_clock_gettime, clock, time);
  if (result == 0 && clock == CLOCK_REALTIME) time->tv_sec += switches->clock;
  return result;
}

int statvfs(const char* path, struct statvfs* status) {
  int (*real)(const char*, struct statvfs*) = dlsym(RTLD_NEXT, "statvfs");
  const int result = real(path, status);
  const int64_t mebibytes = switches->free;
  if (result == 0 && mebibytes != 0)
    status->f_bavail = status->f_bfree = (mebibytes << 20) / status->f_frsize;
  return result;
}

ssize_t pwrite(int file, const void* bytes, size_t size, off_t offset) {
  if (switches->hang != 0 && has_suffix(file, "/making.tmp") &&
      atomic_exchange(&switches->hang, 0) != 0) {
    for (;;) pause();
  }
  if (switches->full == 0) return syscall(SYS_pwrite64, file, bytes, size, offset);
  errno = ENOSPC;
  return -1;
}

ssize_t pread(int file, void* bytes, size_t size, off_t offset) {
  const int64_t delay_us = switches->cold_read_us;
  if (delay_us > 0 && has_suffix(file, ".cold")) {
    ++switches->delayed_reads;
    struct timespec left = {delay_us / 1000000, delay_us % 1000000 * 1000};
    while (nanosleep(&left, &left) != 0 && errno == EINTR) {
    }
  }
  return syscall(SYS_pread64, file, bytes, size, offset);
}
