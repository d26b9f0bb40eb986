#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/codec.hpp"

namespace holdfast::kv {

// Says whether the cluster follows a Redis server, and how far it has got. While an import is
// active, only its steps may write, and nothing expires: the source sends a DEL for each key that
// expires there. See kv/request/import_commands.cpp.
struct ImportState {
  // Snapshots contain these numbers.
  enum class Phase : std::uint8_t { kNone, kCopying, kFollowing, kSwitched };
  // A snapshot of the source, and the part of it that the import takes.
  struct Copied {
    std::string replication_id = {};  // empty if the tool has not named the snapshot
    std::uint64_t offset = 0;
    std::optional<std::uint32_t> only_database = {};
  };

  Phase phase = Phase::kNone;
  std::string source = {};       // a URL without a password
  std::uint64_t owner = 0;       // identifies the process that has sent the last IMPORT BEGIN
  std::uint64_t writes = 0;      // of that process that were executed
  std::uint64_t stepped_ms = 0;  // cluster time of its last step
  // The position in the source's replication stream. The id is empty while the phase is kCopying.
  std::string replication_id = {};
  std::uint64_t offset = 0;
  std::uint32_t database = 0;  // which the stream has selected at that offset
  // These two are empty without feature::kImportHistory.
  Copied snapshot = {};  // the one that is being copied, or was copied last
  std::vector<std::string> earlier_sources = {};  // the latest one first

  bool is_active() const { return phase == Phase::kCopying || phase == Phase::kFollowing; }
  std::string_view phase_name() const;
};

void put_import_state(const ImportState& state, std::uint32_t rules, Writer& out);
// Fails `in` if the bytes are malformed.
ImportState get_import_state(std::uint32_t rules, Reader& in);

// While a file is imported, its deadlines are stored with a large number added, so that they keep
// their order but never pass. IMPORT RELEASE subtracts the number again.
struct DeadlineShift {
  std::uint64_t added_ms;  // a whole number of seconds
  std::uint64_t range_ms;  // only deadlines below this are shifted

  constexpr bool is_held(std::uint64_t ms) const {
    return ms >= added_ms && ms - added_ms < range_ms;
  }
};
inline constexpr DeadlineShift kKeyShift{4'000'000'000'000'000'000, 4'000'000'000'000'000'000};
// The deadline of a field has only 46 bits. This range ends in the year 2286.
inline constexpr DeadlineShift kFieldShift{60'000'000'000'000, 10'000'000'000'000};

}  // namespace holdfast::kv
