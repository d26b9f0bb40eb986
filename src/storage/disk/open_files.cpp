#include "storage/disk/open_files.hpp"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <algorithm>
#include <boost/intrusive/list.hpp>
#include <cerrno>
#include <chrono>
#include <climits>
#include <condition_variable>
#include <mutex>
#include <utility>

namespace holdfast::storage {
namespace {

// If no descriptor is left, an open waits about this long for another thread to close one.
constexpr int kOpenAttemptsMax = 20;
constexpr auto kOpenPause = std::chrono::milliseconds(2);

// The ends of the three ranges. They are not cached, because the limit may be changed from outside.
struct NumberRanges {
  static NumberRanges now() {
    rlimit limit{.rlim_cur = INT_MAX, .rlim_max = INT_MAX};
    ::getrlimit(RLIMIT_NOFILE, &limit);
    const auto end = static_cast<int>(std::min<rlim_t>(limit.rlim_cur, INT_MAX));
    return {end - std::min(end / 4, 256), end - std::min(end / 6, 64), end};
  }

  int sealed_files_end;
  int connections_end;
  int end;
};

Descriptor duplicate(int descriptor) {
  return Descriptor(::fcntl(descriptor, F_DUPFD_CLOEXEC, 0));
}

using Inode = std::pair<dev_t, ino_t>;

std::optional<Inode> inode_of(const std::optional<Descriptor>& descriptor) {
  struct stat status {};
  if (!descriptor || ::fstat(descriptor->get(), &status) != 0) return std::nullopt;
  return Inode(status.st_dev, status.st_ino);
}

// Returns false if `path` certainly does not name the file. Without an inode, any file counts.
bool is_path_of(const std::string& path, const std::optional<Inode>& inode) {
  struct stat named {};
  if (::stat(path.c_str(), &named) != 0) return errno != ENOENT && errno != ENOTDIR;
  return !inode || *inode == Inode(named.st_dev, named.st_ino);
}

}  // namespace

// The sealed files that are open. There is one such object, because the limit belongs to the
// process. It is never destroyed, since a thread may still wait for a read when the process exits.
class SealedFiles {
 public:
  static SealedFiles& of_process() {
    static SealedFiles& files = *new SealedFiles();
    return files;
  }

  // Closes the least recently used file whose number is below `end`. False if there is none.
  bool close_one(int end) {
    const std::lock_guard lock(mutex);
    for (auto file = idle.begin(); file != idle.end();) {
      if (file->descriptor_->get() >= end) {
        ++file;
      } else if (is_path_of(file->path_, inode_of(file->descriptor_))) {
        file->descriptor_.reset();
        idle.erase(file);
        return true;
      } else {
        file->is_sealed_ = false;
        file = idle.erase(file);
      }
    }
    return false;
  }

  // Waits until a file can be closed. Returns false if no file is in use or idle.
  bool await_idle_file() {
    std::unique_lock lock(mutex);
    released.wait(lock, [this] { return !idle.empty() || in_use == 0; });
    return !idle.empty();
  }

  std::mutex mutex;
  std::condition_variable released;
  boost::intrusive::list<FileDescriptor> idle;  // the least recently used comes first
  int in_use = 0;                               // the sealed files that have leases
  // Only one file is reopened at a time, so that many readers can't fill the upper ranges.
  std::mutex reopening;
};

namespace {

// Gives the descriptor a number in the lowest range, if closing sealed files frees one.
Descriptor lowered(Descriptor descriptor) {
  const NumberRanges ranges = NumberRanges::now();
  if (descriptor.get() < ranges.sealed_files_end) return descriptor;
  do {
    Descriptor lower = duplicate(descriptor.get());
    if (lower.ok() && lower.get() < ranges.sealed_files_end) return lower;
  } while (SealedFiles::of_process().close_one(ranges.end));
  return descriptor;
}

// If only a scarce number is free, waits for the readers of other sealed files, and takes the
// number of one of those.
std::expected<Descriptor, int> reopen(const std::string& path) {
  SealedFiles& files = SealedFiles::of_process();
  auto opened = open_descriptor(path, O_RDONLY);
  if (!opened) return opened;
  ::posix_fadvise(opened->get(), 0, 0, POSIX_FADV_RANDOM);
  std::optional<Descriptor> descriptor(std::move(*opened));
  while (is_scarce(*descriptor) && files.await_idle_file()) {
    files.close_one(INT_MAX);
    descriptor.emplace(lowered(std::move(*descriptor)));
  }
  return std::move(*descriptor);
}

}  // namespace

std::expected<Descriptor, int> open_descriptor(const std::string& path, int flags) {
  SealedFiles& files = SealedFiles::of_process();
  for (int attempts = 0;;) {
    Descriptor descriptor(::open(path.c_str(), flags | O_CLOEXEC, 0600));
    if (descriptor.ok()) return lowered(std::move(descriptor));
    const int error = errno;
    if (error != EMFILE && error != ENFILE) return std::unexpected(error);
    if (files.close_one(NumberRanges::now().end)) continue;
    if (++attempts == kOpenAttemptsMax) return std::unexpected(error);
    std::unique_lock lock(files.mutex);
    files.released.wait_for(lock, kOpenPause);
  }
}

bool is_scarce(const Descriptor& descriptor) {
  return descriptor.get() >= NumberRanges::now().sealed_files_end;
}

bool make_room_for_connection(int listener) {
  const NumberRanges ranges = NumberRanges::now();
  for (;;) {
    const int next = duplicate(listener).get();
    if (next >= 0 && next < ranges.sealed_files_end) return true;
    if (!SealedFiles::of_process().close_one(ranges.end))
      return next >= 0 && next < ranges.connections_end;
  }
}

FileDescriptor::~FileDescriptor() {
  SealedFiles& files = SealedFiles::of_process();
  const std::lock_guard lock(files.mutex);
  if (is_linked()) files.idle.erase(files.idle.iterator_to(*this));
}

std::expected<FileDescriptor::Lease, int> FileDescriptor::lease() {
  SealedFiles& files = SealedFiles::of_process();
  std::unique_lock reopening(files.reopening, std::defer_lock);
  std::unique_lock lock(files.mutex);
  if (!descriptor_) {
    lock.unlock();
    reopening.lock();
    lock.lock();
  }
  if (!descriptor_) {
    lock.unlock();
    auto opened = reopen(path_);
    if (!opened) return std::unexpected(opened.error());
    lock.lock();
    descriptor_.emplace(std::move(*opened));
  }
  if (is_linked()) files.idle.erase(files.idle.iterator_to(*this));
  if (leases_++ == 0 && is_sealed_) ++files.in_use;
  return Lease(*this);
}

FileDescriptor::Lease::~Lease() {
  if (file_ == nullptr) return;
  SealedFiles& files = SealedFiles::of_process();
  const std::lock_guard lock(files.mutex);
  if (--file_->leases_ > 0 || !file_->is_sealed_) return;
  --files.in_use;
  files.idle.push_back(*file_);
  files.released.notify_all();
}

void FileDescriptor::seal() {
  SealedFiles& files = SealedFiles::of_process();
  const std::lock_guard lock(files.mutex);
  if (std::exchange(is_sealed_, true)) return;
  if (leases_ > 0) {
    ++files.in_use;
  } else {
    files.idle.push_back(*this);
  }
}

// The path is looked up without the mutex, because that may wait for the disk.
bool FileDescriptor::is_at(const std::string& path) {
  std::unique_lock lock(SealedFiles::of_process().mutex);
  const std::optional<Inode> inode = inode_of(descriptor_);
  lock.unlock();
  return is_path_of(path, inode);
}

}  // namespace holdfast::storage
