#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

#include "kv/core/call.hpp"
#include "tools/common/environment.hpp"

// The parts of an import form a pipeline:
//
//   Input ─┬─► SnapshotReader ─┬─► Translator ─┬─► HeldDeadlines ─► Importer ─┬─► Pipeline
//          └─► CommandReader  ─┘               └─► StepWriter (--follow) ─────┘
//
// Without --follow, an ExportReader precedes the Translator, and a KeyGuard follows it.
// StoreImporter and StoreWriter run an Importer or a StepWriter for each shard.
namespace holdfast::tools::importing {

using kv::Args;

// The input ends in the middle of a command, transaction, snapshot or compressed frame.
struct TruncatedInput : Failure {
  using Failure::Failure;
};

// The checksum or the structure of a compressed input is wrong.
struct DamagedInput : Failure {
  using Failure::Failure;
};

// Parses a database number. Returns nullopt unless it is below `count`.
inline std::optional<std::uint32_t> database_named(std::string_view word,
                                                   std::uint32_t count = kv::kDatabasesMax) {
  const auto database = kv::parse_database(word, count);
  return database ? std::optional(*database) : std::nullopt;
}

// A position in the input.
struct Place {
  std::string_view file = {};  // empty if the input is a single file
  std::uint64_t number = 0;    // the command's number, starting at 1; zero in a snapshot
  std::uint64_t offset = 0;
  // When this command is done, the total of imported commands or keys grows by `count`.
  std::uint32_t count = 0;
  bool may_keep_key = false;  // the command leaves an existing key as it is; see OnlyMissing
  bool is_temporary = false;  // the command builds a value under a temporary name

  // Returns this position with a `count` of zero, for a command that the import generates itself.
  Place uncounted() const { return {file, number, offset}; }
  Place keeping_key() const { return {file, number, offset, count, true}; }
  std::string text() const {
    return (file.empty() ? "" : std::string(file) + ", ") +
           (number == 0 ? "" : "command " + std::to_string(number) + " at ") + "offset " +
           std::to_string(offset);
  }
};

// The product that has written a stream or a file. Each has its own module for JSON.
enum class Origin : std::uint8_t { kUnknown, kRedisStack, kRedis8, kValkey };

inline Origin origin_of_redis(std::string_view version) {
  if (version.empty()) return Origin::kUnknown;
  return version.find('.') == 1 && version[0] < '8' ? Origin::kRedisStack : Origin::kRedis8;
}

// The advice that is appended to an error about data that Holdfast can't store.
inline constexpr const char* kHowToLeaveOut = ". --leave-out-unsupported goes on without it";

// A callback for data that Holdfast can't store. It returns true to skip the data and continue. If
// it returns false for a command, the command is sent unchanged, so that the target rejects it.
using LeaveOut = std::function<bool(const Place&, const std::string& what)>;

// Takes the commands of an import in their order. MULTI is always followed by its EXEC.
class Destination {
 public:
  virtual ~Destination() = default;
  virtual void add(const Place& place, Args args) = 0;

  void add_words(const Place& place, std::initializer_list<std::string_view> words) {
    add(place, Args(words.begin(), words.size()));
  }
};

// The limits and abilities of the target: the Holdfast cluster that gets the commands.
struct Target {
  std::size_t value_bytes_max = 64 << 20;
  std::uint32_t databases = kv::kDatabasesMax;
  // False if the user may not run the IMPORT commands.
  bool takes_import_commands = true;
  bool takes_insert = true;  // the same for IMPORT INSERT, which also needs kImportInsert
};

// The import follows this policy when a key already exists in the target. The policy applies to
// keys from a snapshot, an export or a server.
enum class ExistingKeys : std::uint8_t {
  kCompared,  // it stays, and another value is a conflict
  kSkipped,   // --only-missing
  kReplaced,  // --overwrite
};

}  // namespace holdfast::tools::importing
