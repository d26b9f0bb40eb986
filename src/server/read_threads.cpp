#include "server/read_threads.hpp"

#include <sys/resource.h>

#include <array>
#include <boost/asio/thread_pool.hpp>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

#include "server/net/asio.hpp"

namespace holdfast::server {

struct ReadThreads::Pools {
  std::mutex mutex;
  Report report;  // null after the destructor of ReadThreads
  std::array<std::optional<asio::thread_pool>, kv::kLanes> by_lane;
};

ReadThreads::ReadThreads(std::size_t threads, Report report)
    : threads_(threads), pools_(std::make_unique<Pools>()) {
  pools_->report = std::move(report);
}

ReadThreads::~ReadThreads() {
  {
    const std::lock_guard lock(pools_->mutex);
    pools_->report = nullptr;
  }
  std::thread([pools = std::move(pools_)]() mutable { pools.reset(); }).detach();
}

void ReadThreads::run(replica::LongRead read) {
  // The quickest reads get most of a core that they share with slower ones.
  constexpr std::array<int, kv::kLanes> kNiceness{3, 10, 10};
  const int niceness = kNiceness[read.lane()];
  std::optional<asio::thread_pool>& pool = pools_->by_lane[read.lane()];
  if (!pool) pool.emplace(threads_);
  asio::post(*pool, [&pools = *pools_, niceness, job = std::move(read)]() mutable {
    ::setpriority(PRIO_PROCESS, 0, niceness);  // on Linux, only for this thread
    const auto began = std::chrono::steady_clock::now();
    replica::Completion completion = replica::execute(std::move(job));
    completion.timings.execution +=
        std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now() - began);
    const std::lock_guard lock(pools.mutex);
    if (pools.report) pools.report(std::move(completion));
  });
}

}  // namespace holdfast::server
