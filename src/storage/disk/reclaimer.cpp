#include "storage/disk/reclaimer.hpp"

#include <linux/magic.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <system_error>
#include <tuple>
#include <utility>

#include "storage/disk/open_files.hpp"

namespace holdfast::storage {
namespace {

// In measurements, disks freed a step of this size in less than a millisecond. If many bytes wait,
// the steps are larger, so that space is not used faster than it is freed.
constexpr std::uint64_t kStepBytes = 2 << 20;
constexpr std::uint64_t kBytesOfSmallSteps = 512 << 20;
constexpr std::uint64_t kFreedAtOnceMax = 4 << 20;  // only larger files are freed in steps
constexpr auto kPause = std::chrono::milliseconds(10);
constexpr std::size_t kFilesMax = 64;  // the space of further files is freed at once

// Whether the `waiting` bytes are a considerable part of the space that writers could have.
bool is_short_of_space(const Descriptor& file, std::uint64_t waiting) {
  struct statvfs status {};
  if (::fstatvfs(file.get(), &status) != 0 || status.f_frsize == 0) return false;
  return status.f_blocks != 0 && status.f_bavail / 4 < waiting / status.f_frsize;
}

// btrfs may report freed space only after its next commit, up to 30 seconds later. A commit delays
// the log, so it is asked for only if the disk is getting full.
void make_freed_space_visible(const Descriptor& file) {
  struct statfs status {};
  if (::fstatfs(file.get(), &status) != 0) return;
  const bool is_btrfs = static_cast<std::uint32_t>(status.f_type) == BTRFS_SUPER_MAGIC;
  if (is_btrfs && status.f_bavail < status.f_blocks / 4) ::syncfs(file.get());
}

}  // namespace

void Reclaimer::announce(std::uint64_t bytes) {
  const std::lock_guard lock(mutex_);
  bytes_ += bytes;
}

void Reclaimer::withdraw(std::uint64_t bytes) {
  const std::lock_guard lock(mutex_);
  bytes_ -= bytes;
  changed_.notify_all();
}

void Reclaimer::free_space(Descriptor file, std::uint64_t bytes) {
  Removed removed{std::move(file), bytes};
  if (bytes > kFreedAtOnceMax && !is_scarce(removed.file)) {
    const std::lock_guard lock(mutex_);
    if (waiting_.size() < kFilesMax && has_thread()) {
      waiting_.push_back(std::move(removed));
      changed_.notify_all();
      return;
    }
  }
  // A close is not enough: XFS then frees the space later, and others may have the file open.
  std::ignore = ::ftruncate(removed.file.get(), 0);
  make_freed_space_visible(removed.file);
  withdraw(bytes);
}

std::uint64_t Reclaimer::bytes() const {
  const std::lock_guard lock(mutex_);
  return bytes_;
}

void Reclaimer::finish() {
  std::unique_lock lock(mutex_);
  ++finishers_;
  changed_.notify_all();
  changed_.wait(lock, [this] { return bytes_ == 0; });
  --finishers_;
}

bool Reclaimer::has_thread() {
  if (thread_.joinable()) return true;
  try {
    thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
  } catch (const std::system_error&) {
    return false;  // the system can't start another thread
  }
  return true;
}

void Reclaimer::run(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (changed_.wait(lock, stop, [this] { return !waiting_.empty(); }) &&
         !stop.stop_requested()) {
    std::optional<Removed> removed = std::move(waiting_.front());
    waiting_.pop_front();
    while (!stop.stop_requested() && removed) {
      const auto before = removed->bytes;
      const std::uint64_t waiting = bytes_;
      const bool is_awaited = finishers_ > 0;
      lock.unlock();
      const bool is_urgent = is_awaited || is_short_of_space(removed->file, waiting);
      const auto step = kStepBytes * std::max<std::uint64_t>(1, waiting / kBytesOfSmallSteps);
      const bool goes_on = shrink(*removed, is_urgent ? before : step);
      if (!goes_on) {
        make_freed_space_visible(removed->file);
        removed.reset();
      }
      lock.lock();
      bytes_ -= before - (goes_on ? removed->bytes : 0);
      changed_.notify_all();
      if (!is_urgent) changed_.wait_for(lock, stop, kPause, [this] { return finishers_ > 0; });
    }
  }
}

// Syncs after each step. Otherwise the file system may free several steps in one transaction and
// discard their space at once.
bool Reclaimer::shrink(Removed& removed, std::uint64_t step) {
  removed.bytes -= std::min(removed.bytes, step);
  return ::ftruncate(removed.file.get(), static_cast<off_t>(removed.bytes)) == 0 &&
         ::fdatasync(removed.file.get()) == 0 && removed.bytes > 0;
}

}  // namespace holdfast::storage
