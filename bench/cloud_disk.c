// An LD_PRELOAD library that simulates a dedicated disk with limited throughput for a process.
//
// The disk has one queue. A sync enqueues its file's dirty pages, and returns a fixed time after
// they have left the queue. So the bytes of one file delay the sync of another. The real disk is
// synced too, because otherwise the kernel would collect many dirty pages and block all nodes while
// it flushes them. Reads come from the page cache.
//
// $CLOUD_DISK names a file with a `struct Disk`, in which a benchmark sets the limits and
// reads the counters.
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { kPageBytes = 4096, kFilesMax = 4096, kSecondNs = 1000000000 };

static struct Disk {
  _Atomic int64_t bytes_per_second;  // zero: only the real disk limits the rate
  _Atomic int64_t sync_ns;
  _Atomic int64_t written_bytes;
  _Atomic int64_t syncs;  // counted only while bytes_per_second is set
  _Atomic int64_t late_syncs;  // syncs in which the real disk was slower than the simulated one
} * disk;
static _Atomic int64_t busy_until_ns;

// Indexed by file descriptor. It needs no lock, because only one thread at a time writes a file.
static struct {
  int64_t pages;      // written since the last sync
  int64_t last_page;  // the page in which the last write ended
} files[kFilesMax];

__attribute__((constructor)) static void attach(void) {
  const int fd = open(getenv("CLOUD_DISK"), O_RDWR | O_CLOEXEC);
  disk = mmap(NULL, sizeof(*disk), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (disk == MAP_FAILED) abort();
  prctl(PR_SET_TIMERSLACK, 1);  // by default, a timer may be 50 microseconds late
}

static ssize_t count(int fd, off_t offset, ssize_t bytes) {
  if (bytes <= 0) return bytes;
  if (fd >= kFilesMax) abort();
  const int64_t first = offset / kPageBytes, last = (offset + bytes - 1) / kPageBytes;
  const int is_counted = files[fd].pages > 0 && files[fd].last_page == first;
  files[fd].pages += last - first + 1 - is_counted;
  files[fd].last_page = last;
  return bytes;
}

ssize_t pwritev(int fd, const struct iovec* parts, int size, off_t offset) {
  return count(fd, offset, syscall(SYS_pwritev, fd, parts, size, offset, 0L));
}

ssize_t pwrite(int fd, const void* bytes, size_t size, off_t offset) {
  return pwritev(fd, &(struct iovec){(void*)bytes, size}, 1, offset);
}

static int64_t now_ns(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * kSecondNs + time.tv_nsec;
}

// `call` is the number of the real system call.
static int sync_both_disks(long call, int fd) {
  if (fd < 0 || fd >= kFilesMax) abort();
  const int64_t bytes = files[fd].pages * kPageBytes, rate = disk->bytes_per_second;
  files[fd].pages = 0;
  disk->written_bytes += bytes;
  if (rate == 0) return (int)syscall(call, fd);
  const int64_t now = now_ns();
  int64_t busy = busy_until_ns, passed;
  do {
    passed = (busy > now ? busy : now) + bytes * kSecondNs / rate;
  } while (!atomic_compare_exchange_weak(&busy_until_ns, &busy, passed));
  const int64_t end = passed + disk->sync_ns;
  if (syscall(call, fd) != 0) return -1;
  ++disk->syncs;
  disk->late_syncs += now_ns() > end;
  const struct timespec time = {end / kSecondNs, end % kSecondNs};
  while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &time, NULL) != 0) {
  }
  return 0;
}

int fdatasync(int fd) {
  return sync_both_disks(SYS_fdatasync, fd);
}

int fsync(int fd) {
  return sync_both_disks(SYS_fsync, fd);
}
