#include "server/snapshot_thread.hpp"

#include <utility>

#include "server/heap.hpp"
#include "server/net/asio.hpp"

namespace holdfast::server {

SnapshotThread::SnapshotThread(replica::SnapshotWorker worker, Report report)
    : worker_(std::move(worker)), report_(std::move(report)) {}

void SnapshotThread::run(std::vector<replica::SnapshotJob> jobs) {
  for (replica::SnapshotJob& next : jobs) {
    asio::post(thread_, [this, job = std::move(next)]() mutable {
      if (std::holds_alternative<replica::job::ReturnMemory>(job)) {
        return_free_memory();
      } else if (auto result = worker_.run(std::move(job))) {
        report_(std::move(*result));
      }
    });
  }
}

void SnapshotThread::close() {
  thread_.stop();
  thread_.join();
}

}  // namespace holdfast::server
