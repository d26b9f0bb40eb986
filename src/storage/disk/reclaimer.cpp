#include "storage/disk/reclaimer.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <system_error>
#include <utility>

namespace holdfast::storage {
namespace {

// In measurements, disks freed a step of this size in less than a millisecond. If many bytes wait,
// the steps are larger, so that space is not used faster than it is freed.
constexpr std::uint64_t kStepBytes = 2 << 20;
constexpr std::uint64_t kBytesOfSmallSteps = 512 << 20;
constexpr auto kPause = std::chrono::milliseconds(10);
constexpr std::size_t kFilesMax = 64;  // the space of further files is freed at once

}  // namespace

void Reclaimer::free_space(Descriptor file, std::uint64_t bytes) {
  {
    const std::lock_guard lock(mutex_);
    if (waiting_.size() >= kFilesMax || !has_thread()) return;
    waiting_.push_back({std::move(file), bytes});
    bytes_ += bytes;
  }
  changed_.notify_one();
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
      const auto step = kStepBytes * std::max<std::uint64_t>(1, bytes_ / kBytesOfSmallSteps);
      lock.unlock();
      const bool goes_on = shrink(*removed, step);
      if (!goes_on) removed.reset();
      lock.lock();
      bytes_ -= before - (goes_on ? removed->bytes : 0);
      changed_.wait_for(lock, stop, kPause, [] { return false; });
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
