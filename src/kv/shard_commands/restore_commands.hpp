#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/commands/execution.hpp"
#include "kv/state/cluster_settings.hpp"
#include "kv/store/index_definitions.hpp"

// The commands with which `holdfast restore` fills a running store; see docs/internals/restore.md.
namespace holdfast::kv {

// The first byte of each record of IMPORT LOAD. The rest of a record is encoded as in a snapshot.
enum class RestoreRecord : std::uint8_t {
  kPair,     // u32 database, u8 type, the key-value pair
  kScript,   // a script; function libraries are in RestoredCatalog
  kSession,  // a session, whose idle timeout restarts
  kFeeds,    // length-prefixed Feeds::encoded()
  kSwap,     // u32 database, u64 revision of the last database-wide change, such as SWAPDB
  kNumbers,  // RestoredNumbers; it is the last record
};

// The highest revision and session id in a backup. A restored shard continues above them; see
// kv/core/number_floor.hpp.
struct RestoredNumbers {
  std::uint64_t revision = 0;
  std::uint64_t session_id = 0;
  std::uint64_t cluster_ms = 0;
  bool are_long = false;

  void encode(Writer& out) const;
  static RestoredNumbers decode(Reader& in);
};

// The part of a backup that all shards share. It is the argument of IMPORT COMMIT.
struct RestoredCatalog {
  Users users = {};
  ClusterSettings settings = {};
  std::vector<std::string_view> libraries = {};  // source code of the function libraries
  IndexDefinitions indexes = {};
  // The users that replace the store's; see Users::screen(). From feature::kKeptLogins on.
  std::vector<std::string_view> taken_users = {};

  std::string encoded() const;
  static std::optional<RestoredCatalog> decode(std::string_view bytes);  // points into `bytes`
};

// Whether a shard that is being restored refuses this request. restore_refusal() makes the error.
bool is_refused_by_restore(const Call& call);
Reply restore_refusal();
// Opens this shard to clients once shard 1, the home shard, has committed the restore. This shard
// learns of the commit from its copy of the catalog.
void maybe_end_restore(Execution& execution);

}  // namespace holdfast::kv
