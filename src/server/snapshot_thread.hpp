#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>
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
  ~SnapshotThread() { close(); }

  void run(std::vector<replica::SnapshotJob> jobs);
  // Ends the thread after the job that is in progress. The remaining jobs are dropped, since a
  // snapshot can be made again later.
  void close();

 private:
  void work();

  replica::SnapshotWorker worker_;
  Report report_;

  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<replica::SnapshotJob> jobs_;
  bool is_closing_ = false;
  std::thread thread_;
};

}  // namespace holdfast::server
