#pragma once

#include <deque>
#include <memory>

#include "replica/worker/snapshot_worker.hpp"
#include "sim/disk.hpp"
#include "sim/events.hpp"
#include "sim/rng.hpp"

namespace holdfast::sim {

// The simulated counterpart of the snapshot thread. It runs the production worker on a virtual
// disk, one job at a time. Each job takes virtual time, and its changes reach the disk at its end.
// After a crash before that, any part of them may be on the disk.
class SnapshotPipe {
 public:
  class Events {
   public:
    virtual ~Events() = default;
    virtual void snapshot_done(replica::SnapshotResult result) = 0;
  };

  // `what` is passed to sim::Events::at().
  SnapshotPipe(sim::Events& events, Rng& rng, replica::SnapshotWorker worker, Events& owner,
               std::uint64_t what)
      : events_(events), rng_(rng), worker_(std::move(worker)), owner_(owner), what_(what) {}
  SnapshotPipe(const SnapshotPipe&) = delete;
  SnapshotPipe& operator=(const SnapshotPipe&) = delete;
  ~SnapshotPipe() { *alive_ = false; }

  void run(std::vector<replica::SnapshotJob> jobs);
  // To be called when the process is killed. A random number of the disk operations of the job in
  // progress is carried out.
  void interrupt(VirtualDisk& disk);

 private:
  void begin();
  void finish();

  sim::Events& events_;
  Rng& rng_;
  replica::SnapshotWorker worker_;
  Events& owner_;
  std::uint64_t what_;
  std::deque<replica::SnapshotJob> jobs_;  // the first is in progress
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace holdfast::sim
