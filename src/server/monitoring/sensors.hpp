#pragma once

#include <deque>
#include <mutex>
#include <optional>
#include <string>

#include "health/host.hpp"
#include "server/net/periodic_thread.hpp"
#include "storage/disk/disk.hpp"
#include "tls/context.hpp"

namespace holdfast::server {

// Returns the resident memory of this process, or zero if it is unknown. Thread-safe.
std::uint64_t resident_bytes();

// Measures the syncs of the log.
class SyncTimes {
 public:
  void begin(Instant now) { running_since_ = now; }
  void end(Instant now);
  // Fills in the sync fields of `host`. The median sync time is taken from up to 63 syncs of the
  // last minute. At least three syncs are needed, so that one long sync can't mark the disk slow.
  void describe(Instant now, health::Host& host) const;

 private:
  struct Sync {
    Instant ended;
    Duration took;
  };

  std::optional<Instant> running_since_;
  std::deque<Sync> recent_;
  Histogram<1> all_;
  std::uint64_t sum_us_ = 0;
};

// Collects what the node must know about its machine. A thread of its own asks the operating system
// once a second, because a file system may take long to answer. All functions are thread-safe.
class Sensors {
 public:
  // `memory_bytes` is the memory that the process may use. `has_limit` says that its cgroup has a
  // memory limit. `disk` is the one that the node writes through, and must outlive this object.
  Sensors(storage::Disk& disk, std::string data_folder, std::uint64_t memory_bytes, bool has_limit);

  health::Host read() const;
  // Asks the operating system now. The thread first does so a second after the construction.
  void measure();
  // Sets the size of the whole reserve. Host::folder_bytes_max is unknown before this call.
  void set_reserve_bytes(std::uint64_t bytes);
  void sync_begins();
  void sync_ends();
  // Records the certificate that new connections use.
  void set_certificate(const tls::Context& context);
  // These store and return a line that describes the latest backups. It is kept across restarts in
  // the file `backups` of the data folder.
  void keep_backup_record(const std::string& line);
  std::string backup_record() const;

 private:
  void write_backup_record();
  void update_folder_bytes_max(const storage::Disk::Space& space);

  storage::Disk& disk_;
  const std::string data_folder_;
  mutable std::mutex mutex_;
  health::Host host_;
  std::optional<std::uint64_t> reserve_bytes_;
  SyncTimes syncs_;
  std::string backup_record_;
  bool is_record_written_ = true;
  std::optional<PeriodicThread> thread_;
};

}  // namespace holdfast::server
