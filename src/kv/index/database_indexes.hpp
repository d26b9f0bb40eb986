#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/prefixes.hpp"
#include "kv/index/queued_index.hpp"
#include "kv/store/index_definitions.hpp"

namespace holdfast::kv {

class Keyspace;

// One node's copy of an index.
struct DerivedIndex {
  IndexDefinitions::Defined defined;
  std::optional<QueuedIndex> queued;  // nullopt: the index was dropped for lack of memory
  // The complete index from before an FT.ALTER. It serves the old fields until `queued` is built.
  std::optional<QueuedIndex> previous;
  std::size_t slots_left = 0;      // slots that the build scan must still read
  std::uint64_t scanned_turn = 0;  // Indexer::turn() when the scan last added a key, or ended
  bool is_built = false;           // the scan has ended, and `queued` has indexed all its keys
  bool is_rebuilding = false;      // is still being rebuilt after a start or a snapshot load
  // An index that was dropped for lack of memory is rebuilt once free memory reaches
  // retry_room_bytes, or the data shrinks below retry_data_bytes.
  std::uint64_t retry_room_bytes = 0;
  std::uint64_t retry_data_bytes = 0;

  // Calls visit(copy) for `queued` and `previous`, if they exist.
  void for_each_copy(const auto& visit) const {
    if (queued) visit(*queued);
    if (previous) visit(*previous);
  }
  std::uint64_t bytes() const;
  std::uint64_t percent() const;  // progress of the build
};

// Returns the key's value as an index reads it, even if it has expired or its slot is hidden.
KeyVersion indexed_version(const Keyspace& keyspace, std::string_view key);
// The weight of that version, or zero. Unlike indexed_version(), it reads no cold value.
std::uint64_t indexed_weight(const Keyspace& keyspace, std::string_view key);
// Estimates the nanoseconds that the index takes if the key's present document changes.
std::uint64_t work_to_reread(const QueuedIndex& index, const Keyspace& keyspace,
                             std::string_view key);

// Indexes whose memory is still to be freed.
using RetiredIndexes = std::vector<QueuedIndex>;

// Feeds the keys of one database to its search indexes. Changed keys come from DirtyKeys. Existing
// keys come from one shared scan that cycles through the slots, so a new index is complete after
// one full cycle.
class DatabaseIndexes {
 public:
  using ByName = std::map<std::string, DerivedIndex, std::less<>>;

  explicit DatabaseIndexes(RetiredIndexes& retired) : retired_(retired) {}

  // Creates and drops indexes so that they match `wanted`. An index with an unchanged definition is
  // kept, unless all keys were replaced at once, as by SWAPDB. Pass `is_rebuild` after a start
  // or a snapshot load, so that the new indexes count as rebuilding until they are complete.
  void define(const std::vector<IndexDefinitions::Defined>& wanted, const Keyspace& keyspace,
              bool is_rebuild);
  // pass_dirty_keys() queues changed keys for the indexes, and scan() queues the already existing
  // ones. They stop after about `work_max`, and return the work done; see kv/core/work.hpp.
  std::uint64_t pass_dirty_keys(Keyspace& keyspace, std::uint64_t work_max);
  std::uint64_t scan(Keyspace& keyspace, std::uint64_t turn, std::uint64_t work_max);
  bool is_scanning() const { return slots_left_ > 0; }
  void notice_built();

  // Drops the index to free memory. If the index still has its version from before an FT.ALTER
  // (DerivedIndex::previous), drops only that version.
  void give_up(const std::string& name, const Keyspace& keyspace);
  void maybe_retry(const Keyspace& keyspace, std::uint64_t room_bytes);

  // Calls visit(prefix, copy) for each copy of an index that covers the key, longest prefix first.
  void for_each_covering(std::string_view key, const auto& visit) const {
    for_each_prefix_of(key, by_prefix_, [&](const auto& covering) {
      for (const DerivedIndex* index : covering.second)
        index->for_each_copy([&](const QueuedIndex& copy) { visit(covering.first, copy); });
      return true;
    });
  }
  const ByName& all() const { return indexes_; }
  ByName& all() { return indexes_; }

 private:
  void begin(DerivedIndex& index);
  void retire(std::optional<QueuedIndex>& index);
  bool warm(Keyspace& keyspace, std::string_view key, std::uint64_t& work);
  // `scan_turn` is the Indexer::turn() for a key found by the scan, and zero for a changed key.
  std::uint64_t pass_key(Keyspace& keyspace, std::string_view key, std::uint64_t scan_turn);
  std::uint64_t scan_in_slot(Keyspace& keyspace, std::uint64_t turn, std::uint64_t work_max);
  void pass_slots(std::size_t count, std::uint64_t turn);

  RetiredIndexes& retired_;
  ByName indexes_;
  std::map<std::string, std::vector<DerivedIndex*>, std::less<>> by_prefix_;
  std::uint16_t slot_ = 0;             // the slot at which the scan resumes
  std::uint64_t position_ = 0;         // hash position in that slot
  std::size_t slots_left_ = 0;         // the maximum of DerivedIndex::slots_left over all indexes
  bool lacks_unreadable_key_ = false;  // see warm()
};

}  // namespace holdfast::kv
