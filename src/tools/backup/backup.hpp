#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/slot_set.hpp"
#include "tools/common/environment.hpp"

// The tools for backups and archives. They return their exit code, or throw Failure.
namespace holdfast::tools {

// How far the log of an archive or of a data folder is applied.
struct ReplayOptions {
  std::string until = {};  // where to stop, as text for read_moment(); empty: at the end
  bool stops_at_damage = false;
  // If not null, receives the index of each entry while it executes; see server::EntryMonitor.
  std::atomic<std::uint64_t>* executing = nullptr;
  // --skip-damaged: if set, cold values that can't be read are left out. This function gets a
  // sentence for each lost key, and for each request that was executed without such a value.
  std::function<void(const std::string&)> report_loss = {};
};

struct BackupOptions {
  std::string file;
  bool force = false;
  // If set, the backup is made from this data folder or archive, not from a running cluster.
  std::string data = {};
  ReplayOptions replay = {};
  bool is_partial = false;  // shards may be left out
  // --without-quorum: a shard that has no quorum is read from its reachable node with the newest
  // log.
  bool accepts_survivors = false;

  bool is_of_quorum() const { return data.empty() && !accepts_survivors; }
  // The best folder for temporary files. It is empty unless `file` is on a disk.
  std::string spool_near() const;
};

struct ArchiveOptions {
  std::string dir;
  // If `keep` or `bytes_max` is not set, the setting that is stored in the archive applies.
  std::optional<Duration> keep = {};
  std::optional<std::uint64_t> bytes_max = {};  // zero: no limit
  std::optional<Duration> stall_max = {};       // fail after this long without progress
  std::optional<Duration> sync_interval = {};   // the time between two saves of new entries
  std::function<void()> when_working = {};      // called once, when a recent moment can be restored
};

struct LogOptions {
  std::string dir;
  std::string from, until;
  std::vector<std::string> commands, keys;
  bool json = false;
  std::uint64_t limit = UINT64_MAX;  // number of entries to print
  ShardId shard = {};                // zero: all shards of an archive
};

// These functions do all I/O through `environment`, so the simulator can run them. The simulator
// reads their output with read_backup(), load_backup() and replay_archive().
int back_up_to_file(Environment& environment, const Endpoints& endpoints,
                    const BackupOptions& options);
// Runs until it is interrupted. Returns zero if the archive's last entry can be restored.
int keep_archive(Environment& environment, const Endpoints& endpoints,
                 const ArchiveOptions& options);
int print_log(Environment& environment, const LogOptions& options);

// The entry points for the command line. Unlike the functions above, they use the operating system
// directly, for file ownership, pipes, devices and the standard streams.
int follow_cluster(Environment& environment, const Endpoints& endpoints,
                   const ArchiveOptions& options);
int back_up(Environment& environment, const Endpoints& endpoints, const BackupOptions& options);
int verify(Environment& environment, const std::string& path, bool json);

// A target server for an RDB export, and the variant of the format that it loads. A `name` such as
// "redis-7.4" gives the oldest version that loads this variant.
struct ExportServer {
  enum class FieldExpiries : std::uint8_t { kNone, kOfRedis, kOfValkey };

  std::string_view name;
  FieldExpiries fields;
  // Whether the server expects the length field after a listpack string to be one byte shorter.
  // This affects only three string sizes; see kv::Listpack::is_disputed().
  bool has_short_lengths;
};
inline constexpr std::array<ExportServer, 5> kExportServers{
    {{"redis-7.0", ExportServer::FieldExpiries::kNone, false},
     {"redis-7.4", ExportServer::FieldExpiries::kOfRedis, false},
     {"redis-8.8", ExportServer::FieldExpiries::kOfRedis, true},
     {"valkey-9.0", ExportServer::FieldExpiries::kOfValkey, false},
     {"valkey-9.1", ExportServer::FieldExpiries::kOfValkey, true}}};

struct ExportOptions {
  std::string file;  // the backup to export; if empty, the running cluster is exported
  std::string output = "-";
  bool has_endpoints = false;         // whether --endpoints was on the command line
  std::vector<std::string> prefixes;  // if there are none, everything is exported
  std::optional<std::uint32_t> database;
  std::optional<SlotSet> slots;  // export only these slots, to load into a Redis Cluster master
  bool is_partial = false;       // shards may be missing
  bool is_rdb = false;
  const ExportServer* server = nullptr;  // null: an RDB file must suit all kExportServers
  bool drops_field_expiries = false;
};

// `holdfast export`. The paths may also be pipes, devices or standard streams. Throws Failure.
int export_data(Environment& environment, const Endpoints& endpoints, ExportOptions options);

}  // namespace holdfast::tools
