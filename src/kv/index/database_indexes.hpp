#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/store/index_definitions.hpp"
#include "search/index.hpp"

namespace holdfast::kv {

class Keyspace;

// One node's copy of an index.
struct DerivedIndex {
  IndexDefinitions::Defined defined;
  std::optional<search::Index> postings;  // nullopt: the index was given up for lack of memory
  std::size_t slots_left = 0;             // that the scan must still read
  // An index that was given up is built again with this much free memory, or this little data.
  std::uint64_t retry_room_bytes = 0;
  std::uint64_t retry_data_bytes = 0;

  std::uint64_t bytes() const { return postings ? postings->bytes() : 0; }
  std::uint64_t percent() const;  // of the building
};

// Indexes whose memory is still to be freed.
using RetiredIndexes = std::vector<search::Index>;

// Keeps the indexes of one database equal to its keys. Changed keys come from DirtyKeys. Older keys
// come from one scan that circles through the slots, so a new index is complete after one round.
class DatabaseIndexes {
 public:
  using ByName = std::map<std::string, DerivedIndex, std::less<>>;

  explicit DatabaseIndexes(RetiredIndexes& retired) : retired_(retired) {}

  // Keeps the indexes whose definitions are unchanged, unless the keyspace was replaced.
  void define(const std::vector<IndexDefinitions::Defined>& wanted, const Keyspace& keyspace);
  // These two do about `work_max`, and return the work done; see kv/core/work.hpp.
  std::uint64_t read_dirty_keys(const Keyspace& keyspace, std::uint64_t work_max);
  std::uint64_t scan(const Keyspace& keyspace, std::uint64_t work_max);
  bool is_scanning() const { return slots_left_ > 0; }

  void give_up(const std::string& name, const Keyspace& keyspace);
  void maybe_retry(const Keyspace& keyspace, std::uint64_t room_bytes);

  const ByName& all() const { return indexes_; }

 private:
  enum class Receivers : bool { kAll, kIncomplete };

  void begin(DerivedIndex& index);
  void retire(DerivedIndex& index);
  std::uint64_t read_key(const Keyspace& keyspace, std::string_view key, Receivers receivers);
  std::uint64_t scan_in_slot(const Keyspace& keyspace, std::uint64_t work_max);
  void pass_slots(std::size_t count);

  RetiredIndexes& retired_;
  ByName indexes_;
  std::map<std::string, std::vector<DerivedIndex*>, std::less<>> by_prefix_;
  std::uint16_t slot_ = 0;      // at which the scan goes on
  std::uint64_t position_ = 0;  // hash position in that slot
  std::size_t slots_left_ = 0;  // the highest number of any index
  std::size_t backlog_ = 0;     // dirty keys that the last turn has left
};

}  // namespace holdfast::kv
