#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/store/cold_value.hpp"

namespace holdfast::kv {

// A cold value that this node could not read.
struct DamagedValue {
  std::string key;
  ValueSummary summary;
  std::string reason;
};

// An LRU cache of the cold values that were read. Their records stay on the disk, so dropping a
// copy needs no write. Only the thread that executes commands may use this object.
class LoadedValues {
 public:
  // Returns the value of `key`, and waits for the disk if it has no copy. The result is valid until
  // trim() or forget() is called. Throws UnreadableValue.
  const Content& load(std::string_view key, const ColdValue& value);
  void forget(const ColdPlace& place);
  void set_limit(std::uint64_t bytes) { limit_bytes_ = bytes; }
  // Drops the least recently used copies until the rest fits into the limit.
  // REQUIRES: no command is using a result of load().
  void trim();

  void note_damage(DamagedValue value);
  std::vector<DamagedValue> take_damage() { return std::exchange(damage_, {}); }

  std::uint64_t bytes() const { return bytes_; }
  std::uint64_t disk_reads() const { return disk_reads_; }
  std::uint64_t read_bytes() const { return read_bytes_; }  // the weight of all values so far

 private:
  using RecordId = std::pair<std::uint64_t, std::uint32_t>;  // the file's id, and the offset
  struct Copy {
    RecordId record;
    Content content;
    std::uint64_t bytes;
  };

  void drop(std::list<Copy>::iterator copy);

  std::list<Copy> copies_;  // the most recently used comes first
  boost::unordered_flat_map<RecordId, std::list<Copy>::iterator> by_record_;
  std::uint64_t bytes_ = 0;
  std::uint64_t limit_bytes_ = 0;
  std::uint64_t disk_reads_ = 0;
  std::uint64_t read_bytes_ = 0;
  std::vector<DamagedValue> damage_;
};

}  // namespace holdfast::kv
