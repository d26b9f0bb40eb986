#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/histogram.hpp"
#include "base/time.hpp"
#include "health/busy.hpp"
#include "health/facts.hpp"
#include "health/tiering.hpp"

namespace holdfast::health {

// A histogram as Prometheus wants it. Its bounds double from 64 microseconds to 17 seconds.
struct Buckets {
  static constexpr std::size_t kCount = 19;
  static constexpr Duration bound(std::size_t bucket) { return Duration(64 << bucket); }

  template <std::size_t kPart>
  static Buckets of(const Histogram<kPart>& times, std::uint64_t sum_us) {
    Buckets buckets{.count = times.count(), .sum_us = sum_us};
    for (std::size_t i = 0; i < kCount; ++i) {
      const bool has_all = times.most() < bound(i);
      buckets.below[i] = has_all ? times.count() : times.count_below(bound(i));
    }
    return buckets;
  }

  std::array<std::uint64_t, kCount> below = {};
  std::uint64_t count = 0;
  std::uint64_t sum_us = 0;
};

struct CertificateEnd {
  std::string name;  // the common name
  std::int64_t unix_seconds = 0;
};

// Measurements that come from the node's machine rather than from its logic. Zero means unknown.
struct Host {
  DiskFacts disk = {};  // `is_full` is not filled in
  Buckets syncs = {};
  std::uint64_t resident_bytes = 0;
  std::uint64_t memory_bytes = 0;  // the machine's memory, or the cgroup's limit
  std::uint64_t processor_us = 0;
  std::uint64_t started_unix_seconds = 0;
  std::vector<CertificateEnd> certificates = {};  // the node's own certificate, then the CAs'
  LinkFailures link_failures = {};
  std::optional<Busy> busy = {};
  std::uint64_t machine_id = 0;    // equal for nodes that compete for the same memory
  std::uint64_t folder_bytes = 0;  // disk space used by the log and the snapshots
};

// The events that a node has seen since its start.
struct Events {
  std::uint64_t elections = 0;
  std::uint64_t leader_changes = 0;
  std::uint64_t snapshots = 0;  // made or received
};

struct Traffic {
  // Latencies by command name. The names must have static lifetime.
  std::vector<std::pair<std::string_view, Buckets>> commands = {};
  Buckets commits = {};
  std::vector<std::pair<std::string_view, std::uint64_t>> refusals = {};  // by cause
  std::uint64_t errors = 0;
  std::uint64_t connections = 0;
  std::uint64_t received_bytes = 0;
  std::uint64_t sent_bytes = 0;
  std::uint64_t hits = 0;
  std::uint64_t misses = 0;
  std::uint64_t keys_expired = 0;
  std::uint64_t blocked_clients = 0;
  std::uint64_t pending_writes = 0;
  std::uint64_t pending_reads = 0;
  std::uint64_t local_reads = 0;
};

struct LogSample {
  NodeId leader;
  std::uint64_t last_index = 0;
  std::uint64_t bytes = 0;
  std::uint64_t snapshot_index = 0;
  bool is_making_snapshot = false;
  std::uint64_t snapshots_sending = 0;
};

struct CacheSample {
  std::string name;
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;
  std::uint64_t budget_bytes = 0;
};

// The state of a search index on this node's shard. The fields are those of kv::IndexStatus.
struct IndexSample {
  std::uint32_t database = 0;
  std::string name;
  std::uint64_t documents = 0;
  std::uint64_t failures = 0;
  std::uint64_t bytes = 0;
  std::uint64_t percent = 0;
  bool lacks_memory = false;
  std::uint64_t backlog = 0;
  std::uint64_t backlog_ms = 0;
};

struct ColdSample {
  ColdReadCounts counts = {};
  std::uint64_t file_bytes = 0;
  std::uint64_t damaged_keys = 0;
  std::uint64_t repaired_keys = 0;
  bool is_halted = false;  // a committed entry needs a damaged value
};

struct ScriptSample {
  std::string script;
  std::string user;
  std::uint64_t stops = 0;
};

// The state that the node's thread copies for the HTTP server. Its size does not depend on the
// amount of data.
struct Sample {
  View view;
  Host host = {};
  LogSample log = {};
  Events events = {};
  Traffic traffic = {};
  Duration work_patience = {};  // a node that executes one request for longer counts as hung
  std::vector<CacheSample> caches = {};
  std::vector<ScriptSample> scripts = {};
  std::vector<IndexSample> indexes = {};
  ColdSample cold = {};
  // Whether a restore of a backup into the running store has finished.
  bool is_restored = false;
};

// Returns the metrics in Prometheus's text format.
// - `sample` is the last one that the node's thread has provided, or null while the node starts.
// - `busy` is how long that thread has been unresponsive.
// - `work` describes the long request that the node is executing, if any.
std::string metrics_text(const Sample* sample, bool is_ready, Duration busy,
                         const std::optional<Busy>& work = {});

}  // namespace holdfast::health
