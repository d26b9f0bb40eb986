#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "raft/effects.hpp"
#include "server/monitoring/sensors.hpp"
#include "storage/log/wal.hpp"

namespace holdfast::server {

// Writes the log on a thread of its own. While one fdatasync runs, new batches are collected and
// then written together.
//
// Waking this thread, and being woken by it, takes longer than a fast disk needs for a small write.
// So the node's thread may write by itself, with write_now(). It unlocks the node's mutex during
// the write. If the disk turns out to be slow, the log's thread takes that mutex and runs the
// node's turns until the write is done, so that the node still serves clients and peers.
class LogThread {
 public:
  // Called on the log's thread. write_now() calls wake_loop() as well.
  class Events {
   public:
    virtual ~Events() = default;
    // All batches up to this ticket are durable.
    virtual void log_persisted(Ticket ticket) = 0;
    // The disk became full, or has space again. While it is full, the write is retried. `reason` is
    // empty if there is enough room.
    virtual void disk_room_changed(storage::DiskRoom room, const std::string& reason) = 0;
    // A write failed, so it is unknown which batches are durable. Nothing more is written or
    // reported as durable.
    virtual void log_failed(const std::string& reason) = 0;
    // The node's thread is waiting for the disk in write_now(). This function must run the node's
    // turns for as long as is_written_by_node() is true.
    virtual void run_turns_meanwhile() = 0;
    // Wakes the event loop that run_turns_meanwhile() runs, so that it notices that the write is
    // done.
    virtual void wake_loop() = 0;
  };

  // `sensors` may be null. REQUIRES: the Disk that `wal` uses, `events` and `sensors` outlive this
  // object.
  LogThread(storage::Wal wal, Events& events, Sensors* sensors = nullptr);
  ~LogThread();

  void write(std::vector<raft::Persist> batches);
  // Writes the batches on the calling thread, and returns whether they are durable. `node` is
  // unlocked during the write. If this function returns false, the caller must give the remaining
  // `batches` to write(). It refuses to write if the log's thread has older batches to write first,
  // and for a while after a write that took longer than `patience`.
  bool write_now(std::vector<raft::Persist>& batches, std::unique_lock<std::mutex>& node,
                 Duration patience);
  // Whether write_now() is running.
  bool is_written_by_node();
  // Writes the remaining batches, closes the log and ends the thread. If the disk is full, it gives
  // up at once: batches that were not written were never acknowledged.
  void close();

 private:
  using Clock = std::chrono::steady_clock;

  void run();
  std::optional<std::vector<raft::Persist>> take();
  void watch(std::unique_lock<std::mutex>& lock);
  void mark(std::unique_lock<std::mutex>& lock);
  storage::IoResult<void> sync(std::vector<raft::Persist> batches);
  bool begin_write_now();
  bool write_batches_now(std::vector<raft::Persist> batches, Duration patience);

  // These two are used by the thread for which is_working_ or node_writes_since_ is set.
  storage::Wal wal_;
  std::optional<Ticket> unsynced_;  // the last ticket in `wal_`, unless it is durable and reported
  Events& events_;
  Sensors* const sensors_;
  storage::DiskRoom reported_room_ = storage::DiskRoom::kEnough;  // used by the log's thread

  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<raft::Persist> waiting_;  // from write()
  bool closing_ = false;
  bool is_working_ = false;
  Clock::time_point sync_due_;  // when the log's thread must call Wal::sync() even without batches
  std::optional<Clock::time_point> node_writes_since_;
  Clock::time_point slow_until_;  // write_now() refuses to write before this time
  // While true, the log's thread checks at short intervals whether a write of the node's thread
  // takes too long. Notifying it of each write would cost as much time as write_now() saves.
  bool watches_ = false;
  int idle_checks_ = 0;           // checks since the node's thread last wrote
  bool has_written_now_ = false;  // write_now() was called since the last check
  bool is_marked_ = true;         // the last group has a mark, which says that it is durable
  std::thread thread_;
};

}  // namespace holdfast::server
