#include "server/cold_read_threads.hpp"

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <iterator>
#include <mutex>
#include <span>
#include <system_error>
#include <thread>
#include <utility>

#include "server/heap.hpp"
#include "server/net/event_loop.hpp"

namespace holdfast::server {

namespace {

constexpr std::size_t kGroupMax = 16;
constexpr std::uint64_t kGroupBytesMax = 128 << 10;
constexpr Duration kFastRead = std::chrono::microseconds(800);

// Announces the reads to the kernel first, so that the disk works on all of them at once. Returns
// the longest time for which one has blocked the thread.
Duration execute(std::span<kv::ColdRead> group) {
  const Instant began = now();
  for (const kv::ColdRead& read : group) {
    const kv::ColdPlace& place = read.value.place;
    if (group.size() > 1) place.file()->expect_read(place.offset(), place.length());
  }
  Duration longest{};
  Instant last = now();
  for (kv::ColdRead& read : group) {
    read.execute();
    const Instant end = now();
    longest = std::max(longest, end - std::exchange(last, end));
    read.took = end - began;
  }
  return longest;
}

}  // namespace

struct ColdReadThreads::Pool : std::enable_shared_from_this<Pool> {
  // Enough for 64,000 reads a second on a disk that takes a millisecond for each.
  static constexpr std::size_t kThreadsMax = 64;

  struct Sleeper {
    std::condition_variable woken;
    bool is_woken = false;
  };

  void maybe_wake_thread(std::unique_lock<std::mutex>& lock);
  std::size_t next_group_size() const;
  void work(Sleeper& self);

  std::mutex mutex;
  std::function<void()> wake;  // null after the destructor of ColdReadThreads
  std::deque<kv::ColdRead> waiting;
  std::size_t urgent = 0;  // this many at the front of `waiting` are urgent
  std::vector<kv::ColdRead> done;
  std::deque<Sleeper> threads;
  std::vector<Sleeper*> idle;  // the last one is woken first, because its caches are warm
  bool is_disk_fast = false;   // as of the last read
  bool is_waking = false;      // a thread was woken or started, but does not run yet
};

// Releases the lock, so that the woken thread need not wait for it.
void ColdReadThreads::Pool::maybe_wake_thread(std::unique_lock<std::mutex>& lock) {
  if (waiting.empty() || is_waking) return lock.unlock();
  if (!idle.empty()) {
    Sleeper& sleeper = *idle.back();
    idle.pop_back();
    is_waking = sleeper.is_woken = true;
    lock.unlock();
    return sleeper.woken.notify_one();
  }
  if (threads.size() < kThreadsMax) {
    try {
      std::thread(&Pool::work, shared_from_this(), std::ref(threads.emplace_back())).detach();
      is_waking = true;
    } catch (const std::system_error&) {
      threads.pop_back();  // the system allows no further thread, so the others do the work
      if (threads.empty()) throw;
    }
  }
  lock.unlock();
}

// A group is reported as a whole. So it is small, and urgent reads don't share it with others.
std::size_t ColdReadThreads::Pool::next_group_size() const {
  const std::size_t most = std::min(urgent > 0 ? urgent : waiting.size(), kGroupMax);
  std::size_t count = 1;
  std::uint64_t bytes = waiting.front().value.place.length();
  for (; is_disk_fast && count < most; ++count) {
    bytes += waiting[count].value.place.length();
    if (bytes > kGroupBytesMax) break;
  }
  return count;
}

void ColdReadThreads::Pool::work(Sleeper& self) {
  disable_thread_cache();
  std::vector<kv::ColdRead> group;
  std::unique_lock lock(mutex);
  is_waking = false;
  while (wake) {
    if (waiting.empty()) {
      idle.push_back(&self);
      self.woken.wait(lock, [&] { return std::exchange(self.is_woken, false) || !wake; });
      is_waking = false;
      continue;
    }
    const std::size_t count = next_group_size();
    const auto end = waiting.begin() + static_cast<std::ptrdiff_t>(count);
    group.assign(std::move_iterator(waiting.begin()), std::move_iterator(end));
    waiting.erase(waiting.begin(), end);
    urgent -= std::min(urgent, count);
    maybe_wake_thread(lock);
    const Duration longest = execute(group);
    lock.lock();
    is_disk_fast = longest < kFastRead;
    const bool is_first = done.empty();
    std::ranges::move(group, std::back_inserter(done));
    group.clear();
    if (is_first && wake) wake();
  }
}

ColdReadThreads::ColdReadThreads(std::function<void()> wake) : pool_(std::make_shared<Pool>()) {
  pool_->wake = std::move(wake);
}

ColdReadThreads::~ColdReadThreads() {
  const std::lock_guard lock(pool_->mutex);
  pool_->wake = nullptr;
  for (Pool::Sleeper* sleeper : pool_->idle) sleeper->woken.notify_one();
}

void ColdReadThreads::run(std::vector<kv::ColdRead> reads) {
  std::unique_lock lock(pool_->mutex);
  std::deque<kv::ColdRead>& waiting = pool_->waiting;
  for (kv::ColdRead& read : reads) {
    const std::size_t place = read.is_urgent ? pool_->urgent++ : waiting.size();
    waiting.insert(waiting.begin() + static_cast<std::ptrdiff_t>(place), std::move(read));
  }
  pool_->maybe_wake_thread(lock);
}

std::vector<kv::ColdRead> ColdReadThreads::take_done() {
  const std::lock_guard lock(pool_->mutex);
  return std::exchange(pool_->done, {});
}

}  // namespace holdfast::server
