#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "kv/core/rules.hpp"
#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::kv {

// One record in a chunk of a slot move. A kPair is encoded as in a snapshot: a kv::Type byte, and
// then the Pair. Every other record begins with its Kind as a byte.
struct MoveRecord {
  enum class Kind : std::uint8_t {
    kPair,
    kPadding = 0xfb,           // has no further bytes, and no effect
    kStringChange = 0xfc,      // pair.value is a change that StringSender has encoded
    kCollectionChange = 0xfd,  // pair.value is a change that CollectionSender has encoded
    kRemoval = 0xfe,           // followed by the key
    kScript = 0xff,            // followed by the source of a script that EVAL has cached
  };

  Kind kind = Kind::kPair;
  Pair pair = {};

  bool writes_key() const {
    return kind == Kind::kPair || kind == Kind::kStringChange || kind == Kind::kCollectionChange;
  }
  Feature needs() const {
    return kind == Kind::kPair || kind >= Kind::kRemoval ? feature::kShards
                                                         : feature::kMovedChanges;
  }
  void encode(Writer& out) const;
  static MoveRecord decode(Reader& in);  // malformed bytes put `in` into its error state
};

// Visits the records that add or change a key, and stops at malformed bytes. `record_bytes`
// includes any memory that the record makes the target reserve.
void for_each_moved_key(
    std::string_view records,
    absl::FunctionRef<void(std::string_view key, std::size_t record_bytes)> visit);

// Gathers the records of one chunk, and limits its size. It also limits the time that a chunk takes
// to build at the source (add_effort()) and to apply at the target (charge()).
class ChunkWriter {
 public:
  // `shift` translates the source's cluster time into the target's.
  explicit ChunkWriter(std::size_t bytes_max, TimeShift shift = {})
      : bytes_max_(bytes_max), shift_(shift) {}

  TimeShift shift() const { return shift_; }
  std::size_t used() const { return records_.size() + charged_bytes_; }
  std::size_t room() const { return bytes_max_ - std::min(bytes_max_, used()); }
  bool is_full() const { return room() == 0 || effort_ >= kEffortMax; }

  void put(const MoveRecord& record);
  // Adds a whole string, or one piece of a collection. `piece` is the index of that piece.
  void put_value(const Entry& entry, std::string_view value, std::uint32_t piece = 0);
  // REQUIRES: the times in `change` are shifted already.
  void put_change(const Entry& entry, std::string_view change);
  // Counts `bytes` against the size limit without adding data, for records that are slow to apply.
  void charge(std::size_t bytes) { charged_bytes_ += bytes; }
  // Counts the time spent on finding what has changed in a value. The unit is one cell comparison,
  // as in TreeDifference::step().
  void add_effort(std::uint64_t effort) { effort_ += effort; }
  // Counts the wait for the disk if the value is cold.
  void count_load(const Entry& entry) { add_effort(entry.is_cold() ? kLoadEffort : 0); }

  // Returns the records. A chunk that reached its limit without any record gets a padding record,
  // because callers take an empty chunk to mean that nothing is left to send.
  std::string finish();

 private:
  static constexpr std::uint64_t kEffortMax = 400'000;
  static constexpr std::uint64_t kLoadEffort = kEffortMax / 100;

  std::string records_;
  std::size_t bytes_max_;
  TimeShift shift_;
  std::size_t charged_bytes_ = 0;
  std::uint64_t effort_ = 0;
};

}  // namespace holdfast::kv
