#pragma once

#include <boost/asio/thread_pool.hpp>
#include <functional>
#include <vector>

#include "replica/worker/snapshot_worker.hpp"

namespace holdfast::server {

// Writes, reads and verifies snapshots, and reads old log entries, on a thread of its own, so that
// no request waits for that.
class SnapshotThread {
 public:
  // Called on this object's thread for each job that has a result.
  using Report = std::function<void(replica::SnapshotResult)>;

  // REQUIRES: the Disk that `worker` uses outlives this object.
  SnapshotThread(replica::SnapshotWorker worker, Report report);

  void run(std::vector<replica::SnapshotJob> jobs);
  // Ends the thread after the job that is in progress. The remaining jobs are dropped, since a
  // snapshot can be made again later.
  void close();

 private:
  replica::SnapshotWorker worker_;
  Report report_;
  boost::asio::thread_pool thread_{1};  // comes last, because it uses the other members
};

}  // namespace holdfast::server
