#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "kv/store/tiering.hpp"
#include "tools/import/import.hpp"
#include "tools/import/target_shards.hpp"

namespace holdfast::tools::importing {

// The estimated room that some keys need at each node of the target.
struct NeededRoom {
  std::uint64_t memory_bytes = 0;  // without data tiering
  std::uint64_t pinned_bytes = 0;  // the memory with data tiering
  std::uint64_t disk_bytes = 0;    // as INFO counts tiered_data_bytes

  void add(const NeededRoom& more);
};

// Adds up the room that a source's keys need, from the sizes of their undecoded values.
class SourceSizes {
 public:
  explicit SourceSizes(const Options& options);

  void add_key(std::uint64_t database, std::string_view key, bool expires, const ValueSize& value);
  // Returns the room that each of the shards needs.
  std::vector<NeededRoom> by_shard(const TargetShards& shards) const;

 private:
  bool may_be_cold(std::string_view key, const ValueSize& value) const;

  DatabaseChoice databases_;
  std::vector<kv::ColdRule> cold_rules_;  // of the databases that have indexes
  std::vector<NeededRoom> of_slot_;       // for the target's database 0
  NeededRoom of_other_databases_;
};

// Estimates the room for a source that sends no snapshot, from the replies of its masters to INFO.
// It assumes that all keys are equally large, and evenly spread over the slots.
std::vector<NeededRoom> guess_needed_room(const SourceView& source, const TargetShards& shards,
                                          const Options& options);

// Tells the user whether each shard has the room that `needed` has at its index. The sizes are
// estimates, so this never stops an import. Returns false if it has said nothing, because no
// room is needed or the user may not run INFO.
bool say_whether_it_fits(Environment& environment, TargetShards& shards,
                         const std::vector<NeededRoom>& needed, Attempts attempts = {});

}  // namespace holdfast::tools::importing
