#include "server/read_threads.hpp"

#include <sys/resource.h>

#include <boost/asio/thread_pool.hpp>
#include <mutex>
#include <thread>
#include <utility>

#include "server/net/asio.hpp"

namespace holdfast::server {

struct ReadThreads::Pools {
  // With more threads, the replies could take too much memory.
  static constexpr std::size_t kThreads = 2;

  std::mutex mutex;
  Report report;  // null after the destructor of ReadThreads
  asio::thread_pool for_long{kThreads};
  asio::thread_pool for_very_long{kThreads};
};

ReadThreads::ReadThreads(Report report) : pools_(std::make_unique<Pools>()) {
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
  constexpr int kNiceness = 10;
  asio::thread_pool& pool = read.is_very_long() ? pools_->for_very_long : pools_->for_long;
  asio::post(pool, [&pools = *pools_, job = std::move(read)]() mutable {
    ::setpriority(PRIO_PROCESS, 0, kNiceness);  // on Linux, only for this thread
    const auto began = std::chrono::steady_clock::now();
    replica::Completion completion = replica::execute(std::move(job));
    completion.timings.execution +=
        std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now() - began);
    const std::lock_guard lock(pools.mutex);
    if (pools.report) pools.report(std::move(completion));
  });
}

}  // namespace holdfast::server
