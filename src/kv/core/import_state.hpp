#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/codec.hpp"
#include "kv/core/spanning_examples.hpp"

namespace holdfast::kv {

// The progress of importing the writes of one Redis server, the source.
struct ImportProgress {
  // Identifies an RDB snapshot of the source, and says which of its databases are imported.
  struct Copied {
    std::string replication_id = {};  // empty if `holdfast import` has not sent the id
    std::uint64_t offset = 0;
    std::optional<std::uint32_t> only_database = {};
    // The destination of `only_database` in this cluster. Set only with feature::kImportTarget.
    std::optional<std::uint32_t> into_database = {};
  };

  std::uint64_t writes = 0;      // writes executed for the current ImportState::owner
  std::uint64_t stepped_ms = 0;  // Unix time of the last IMPORT STEP or IMPORT BEGIN
  // The position in the source's replication stream. The id is empty while the source's snapshot is
  // still being copied.
  std::string replication_id = {};
  std::uint64_t offset = 0;
  std::uint32_t database = 0;  // the database that the stream has selected at `offset`
  // The snapshot that is being copied, or was copied last. Empty without feature::kImportHistory.
  Copied snapshot = {};
};

// Says whether the cluster is replicating from a Redis server (the source), and how far it has got;
// see kv/request/import_commands.cpp. While an import is active:
// - Only IMPORT STEP transactions may write.
// - Keys don't expire, because the source sends a DEL for each key that expires there.
struct ImportState : ImportProgress {
  // Snapshots store the numeric values, so they must not change.
  enum class Phase : std::uint8_t { kNone, kCopying, kFollowing, kSwitched, kRestoring };
  struct Master {
    std::string name;  // `holdfast import` uses the master's slot ranges as its name
    ImportProgress progress = {};
  };

  Phase phase = Phase::kNone;
  std::string source = {};  // a URL without a password
  std::uint64_t owner = 0;  // identifies the process that has sent the last IMPORT BEGIN
  // The sources of earlier imports, newest first. Empty without feature::kImportHistory.
  std::vector<std::string> earlier_sources = {};
  // The progress of each master, if the source is a Redis Cluster with several; otherwise empty.
  // With several masters, the inherited fields are only a summary for monitoring: `offset` is the
  // sum over all masters, and `stepped_ms` is the minimum.
  std::vector<Master> masters = {};
  // Examples of cross-slot requests that the source has executed. Needs feature::kStoreScope.
  SpanningExamples spanning = {};

  // Whether a backup is being restored; see kv/shard_commands/restore_commands.cpp.
  bool is_restoring() const { return phase == Phase::kRestoring; }
  // Whether the source is a backup. This stays true after a restore completes, but not after an
  // abort.
  bool is_of_backup() const { return source.starts_with("backup://"); }
  bool is_active() const { return phase != Phase::kNone && phase != Phase::kSwitched; }
  std::string_view phase_name() const;
};

// Returns ImportState::source for the restore of the backup with this number.
inline std::string restore_source(std::uint64_t backup) {
  return "backup://" + std::to_string(backup);
}

void put_import_state(const ImportState& state, std::uint32_t rules, Writer& out);
// Puts the reader `in` into its error state if the bytes are malformed.
ImportState get_import_state(std::uint32_t rules, Reader& in);

// While a file is imported, its expiry times are stored with a large number added, so that they
// keep their order but are never reached. IMPORT RELEASE subtracts the number again.
struct DeadlineShift {
  std::uint64_t added_ms;  // a whole number of seconds
  std::uint64_t range_ms;  // only deadlines below this are shifted

  constexpr bool is_held(std::uint64_t ms) const {
    return ms >= added_ms && ms - added_ms < range_ms;
  }
};
inline constexpr DeadlineShift kKeyShift{4'000'000'000'000'000'000, 4'000'000'000'000'000'000};
// The expiry times of hash fields must fit into 46 bits, so a smaller number is added to them than
// to those of keys. This works for deadlines up to the year 2286.
inline constexpr DeadlineShift kFieldShift{60'000'000'000'000, 10'000'000'000'000};

}  // namespace holdfast::kv
