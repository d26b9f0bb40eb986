#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.hpp"
#include "health/busy.hpp"
#include "kv/core/activity.hpp"
#include "server/net/periodic_thread.hpp"

namespace holdfast::server {

// Decides when to report a log entry that is still executing. The first report comes after 1 s or
// 32 MiB of additional memory. Both thresholds double with each report.
class CostlyEntries {
 public:
  // Call this at short intervals. `entry` is the index of the log entry being executed, or zero if
  // there is none. `resident_bytes` is the memory of the process. Returns a line for the log, if
  // there is something to report.
  std::optional<std::string> look(Instant now, std::uint64_t entry, std::uint64_t resident_bytes);

 private:
  std::uint64_t entry_ = 0;  // the entry at the previous look()
  Instant first_seen_;
  std::uint64_t bytes_before_ = 0;  // the resident bytes just before `entry_` was first seen
  std::optional<std::uint64_t> last_bytes_;
  int reports_ = 0;  // how often `entry_` has been reported
};

// Decides whether a node is busy, which means that it has executed long requests almost without a
// pause for a second. A request is long if two consecutive calls of look() see it.
class BusyMeter {
 public:
  // To be called at short intervals. Returns a line for the log when the node becomes busy, and
  // each time the busy period doubles.
  std::optional<std::string> look(Instant now, std::uint64_t entry, const kv::Activity::Seen& seen);
  const std::optional<health::Busy>& busy() const { return busy_; }

 private:
  std::uint64_t request_ = 0;  // the request at the previous look()
  std::optional<Instant> since_;
  int short_looks_ = 0;  // consecutive calls of look() that saw no long request
  Duration reported_{};
  std::optional<health::Busy> busy_;
};

// Tells the operator which log entry was executing when the process died. Such an entry probably
// kills every node, and does so again at each start. So the last line on standard error must give
// its index:
//
//  - For a crash or a failed CHECK, a signal handler writes that line.
//  - For an exception, the code that catches it calls exit_if_executing().
//  - The kernel's SIGKILL for lack of memory can't be handled. So a background thread reports in
//    advance each entry that takes much time or memory; see CostlyEntries.
//
// The same thread finds out whether the node is busy, and with what.
//
// REQUIRES: a process has one such object at a time.
class EntryMonitor {
 public:
  // `report` writes a line to the server's log. It is called on the background thread.
  explicit EntryMonitor(std::function<void(const std::string&)> report);
  ~EntryMonitor();
  EntryMonitor(const EntryMonitor&) = delete;
  EntryMonitor& operator=(const EntryMonitor&) = delete;

  // The caller stores the index of an entry here while it executes the entry, and zero afterwards.
  static std::atomic<std::uint64_t>& entry();
  // If a log entry is being executed, prints its index and ends the process with exit code 1.
  // Allocates no memory.
  static void exit_if_executing(const std::exception& error);

  kv::Activity& activity() { return activity_; }  // the state machine records its work here
  std::optional<health::Busy> busy() const;       // may be called on any thread

 private:
  void look();

  const std::function<void(const std::string&)> report_;
  kv::Activity activity_;
  mutable std::mutex busy_mutex_;  // never held while calling `report_`, which may block
  std::optional<health::Busy> busy_;
  CostlyEntries costly_;  // only the thread uses this and `meter_`
  BusyMeter meter_;
  PeriodicThread thread_;
};

}  // namespace holdfast::server
