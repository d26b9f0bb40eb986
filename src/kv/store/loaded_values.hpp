#pragma once

#include <absl/functional/function_ref.h>

#include <boost/container/small_vector.hpp>
#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <deque>
#include <expected>
#include <functional>
#include <list>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/time.hpp"
#include "kv/store/entry.hpp"

namespace holdfast::kv {

// A cold value, or a part of a value, that this node could not read.
struct DamagedValue {
  std::string key;
  ValueSummary summary;
  std::string reason;
  NodeRef part = {};        // the stub of the part; `summary` then describes only its cells
  std::uint64_t index = 0;  // of the stub's first cell when it was last seen, if that is known
};

// The read of one cold value from the disk.
struct ColdRead {
  // Waits for the disk, and sets `result`. Any thread may call it.
  void execute();

  ColdValue value;
  bool is_urgent = false;  // it goes before other reads, because all writes wait for it
  std::expected<Content, std::string> result = {};  // the error says why it can't be read
  Duration took = {};                               // set by the caller of execute()
};

// A cache of the cold values that were read. Their records stay on the disk, so dropping a copy
// needs no write. Only the thread that executes commands may use this object.
//
// A new copy is *recent*. It becomes *frequent* when it is used again, and each kind has its own
// LRU list and limit. So a pass over all keys replaces only recent copies. The uses of a part never
// make it frequent, because a queue uses each part many times and then never again.
class LoadedValues {
 public:
  struct Limits {
    std::uint64_t recent_bytes = 0;
    std::uint64_t frequent_bytes = 0;
    std::uint64_t used_twice_bytes = 0;  // see use()
    std::uint64_t ahead_bytes = 0;       // see window_for()
    std::uint64_t part_weight = collection::kPartWeight;
  };
  // These are sums since this object was made.
  struct Counts {
    std::uint64_t reads = 0;
    Duration read_time = {};
    std::uint64_t blocking_reads = 0;  // the reads for which load() has waited
    std::uint64_t blocking_bytes = 0;  // the weight of their values
    std::uint64_t promoted_bytes = 0;  // the memory of the copies that became frequent
  };
  // Calls its argument, which waits for the disk, and returns how long that took.
  using DiskWait = std::function<Duration(absl::FunctionRef<void()>)>;

  // While such an object exists on this thread, load() throws UnreadableValue instead of reading
  // the disk. That does not count as damage.
  class WithoutDisk {
   public:
    WithoutDisk() { is_disk_forbidden_ = true; }
    ~WithoutDisk() { is_disk_forbidden_ = false; }
    WithoutDisk(const WithoutDisk&) = delete;
    WithoutDisk& operator=(const WithoutDisk&) = delete;
  };

  // Returns the value of a cold entry, and waits for the disk if it has no copy. The result is
  // valid until trim() or forget() is called. Throws UnreadableValue.
  const Content& load(const Entry& entry) { return *find_or_read(entry)->content; }
  // Loads the value for a command. Only these uses decide which copies are kept.
  void use(const Entry& entry);
  // Returns the record of a part. One command may pass any number of parts, so the result may be
  // dropped when further ones are loaded. Throws UnreadableValue.
  const Content& load(const PartStub& part);
  // Until trim(), a part that can't be read may belong to this key.
  void note_user(std::string_view key);
  std::uint64_t part_weight() const { return limits_.part_weight; }

  // Starts a background read of a part that a reader will need.
  void read_ahead(const PartStub& part, bool is_urgent);
  // The next use of `second` means that its reader has left `first`, whose copy then goes before
  // any other.
  void note_order(const PartStub& first, const PartStub& second);
  // Whether the record has a copy that was used, or read ahead.
  bool is_followed(const ColdPlace& place) const;
  bool was_used_in_turn(const ColdPlace& place) const;
  // Returns how far to read ahead of a command that needs cells of this weight. The window grows
  // with the parts that this turn has used.
  std::uint64_t window_for(std::uint64_t weight) const;

  // Whether load() would return or throw without waiting for the disk.
  bool has_copy(const ColdPlace& place) const;
  void forget(const ColdPlace& place);
  void forget_unheld(const ColdPlace& place);
  // The record was copied to another place. Its loaded copy follows it.
  void relocate(const ColdPlace& from, const ColdPlace& to);

  // Returns the reads that ValueHolds have asked for. The caller must execute them on other
  // threads, and pass each to finish().
  std::vector<ColdRead> take_reads() { return std::exchange(wanted_, {}); }
  bool has_reads() const { return !wanted_.empty(); }
  void finish(ColdRead read);
  void set_disk_wait(DiskWait wait) { disk_wait_ = std::move(wait); }

  // All uses of a value between two calls of this function count as one.
  void begin_turn(const Limits& limits);
  // Drops the least recently used copies until the rest fits into the limits. Held copies stay, and
  // don't count. REQUIRES: no command is using a result of load().
  void trim();

  void note_damage(DamagedValue value);
  std::vector<DamagedValue> take_damage() { return std::exchange(damage_, {}); }

  // Waiting reads and damaged parts refer to files, which share the ownership of this object. So
  // the owner of the files must call this function when it ends.
  void release_files() {
    wanted_.clear();
    damage_.clear();
  }

  std::uint64_t bytes() const { return recent_.bytes + frequent_.bytes + pinned_.bytes; }
  std::uint64_t frequent_bytes() const { return frequent_.bytes; }
  std::uint64_t recent_bytes() const { return recent_.bytes; }
  // The bytes of the reads that were asked for and have not finished, even if nobody awaits them.
  std::uint64_t reading_bytes() const { return reading_bytes_; }
  const Counts& counts() const { return counts_; }

 private:
  friend class ValueHold;

  using RecordId = std::pair<std::uint64_t, std::uint32_t>;  // the file's id, and the offset
  enum class State : std::uint8_t { kReading, kLoaded, kFailed, kForgotten };
  struct Queue;
  struct Copy {
    RecordId record;
    Queue* queue = nullptr;
    std::uint64_t bytes = 0;  // an estimate until the value is loaded
    std::expected<Content, std::string> content = {};
    std::uint32_t holds = 0;
    std::uint32_t used_in_turn = 0;
    std::uint8_t uses = 0;
    bool is_frequent = false;
    bool is_urgent = false;  // see ColdRead
    State state = State::kReading;
    bool is_ahead = false;
    bool is_left = false;                  // see note_order()
    std::optional<RecordId> follows = {};  // the part that its reader uses before it
  };
  using CopyRef = std::list<Copy>::iterator;
  struct Queue {
    std::list<Copy> copies;  // the most recently used comes first
    std::uint64_t bytes = 0;
  };

  static RecordId id_of(const ColdPlace& place) { return {place.file()->id(), place.offset()}; }
  // Returns the value's copy, and whether it is new. A new copy has the state kReading.
  std::pair<CopyRef, bool> find_or_add(const ColdValue& value);
  // The copy has failed if the record can't be read.
  CopyRef find_or_read(const ColdValue& value);
  CopyRef find_or_read(const Entry& entry);
  void request(CopyRef copy, const ColdValue& value, bool is_urgent);
  void note_passed(CopyRef copy);
  void fill(CopyRef copy, ColdRead read);
  void count_read(const ColdRead& read);
  std::uint16_t generation() const;
  void requeue(CopyRef copy);
  void drop(CopyRef copy);

  static inline thread_local constinit bool is_disk_forbidden_ = false;
  Queue recent_;
  Queue frequent_;
  Queue pinned_;  // the copies that are held or being read
  boost::unordered_flat_map<RecordId, CopyRef> by_record_;
  Limits limits_;
  Counts counts_;
  std::uint32_t turn_ = 1;
  std::uint64_t generation_ = 0;        // see generation()
  std::uint64_t generation_bytes_ = 0;  // read in this generation
  std::vector<ColdRead> wanted_;
  std::uint64_t reading_bytes_ = 0;
  DiskWait disk_wait_;
  std::vector<DamagedValue> damage_;
  // These are the facts about parts since the last trim(), or in this turn.
  struct PartUse {
    std::vector<std::string> users;
    std::deque<std::pair<RecordId, std::uint64_t>> passed;  // by blocking reads, with their bytes
    std::uint64_t passed_bytes = 0;
    std::uint64_t bytes_in_turn = 0;
  };
  PartUse parts_;
};

// REQUIRES: the entry has parts.
LoadedValues& loaded_values_of_parts(const Entry& entry);

// Asks for background reads of cold values, and keeps their copies in memory for as long as it
// exists. REQUIRES: their LoadedValues outlives it.
class ValueHold {
 public:
  // `account` may be null. Otherwise bytes() is added to it, until the values are released.
  explicit ValueHold(std::uint64_t* account = nullptr) : account_(account) {}
  ValueHold(ValueHold&& other) noexcept { swap(other); }
  ValueHold& operator=(ValueHold other) noexcept {
    swap(other);
    return *this;
  }
  ~ValueHold() {
    if (!copies_.empty()) release();
  }

  // The memory that the value is expected to take.
  static std::uint64_t bytes_of(const ColdValue& value);

  void add(const ColdValue& value, bool is_urgent = false);  // see ColdRead
  // Whether all reads have ended. Some may have failed; LoadedValues::load() then throws.
  bool is_complete() const;
  std::uint64_t bytes() const { return bytes_; }

 private:
  void swap(ValueHold& other) noexcept;
  void release();

  LoadedValues* loaded_ = nullptr;
  std::uint64_t* account_ = nullptr;
  std::uint64_t bytes_ = 0;
  boost::container::small_vector<LoadedValues::CopyRef, 2> copies_;
  mutable std::size_t complete_ = 0;  // this many at the front of copies_ are known to be read
};

}  // namespace holdfast::kv
