#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/core/script_observer.hpp"
#include "kv/core/work.hpp"
#include "kv/index/database_indexes.hpp"
#include "kv/index/script_costs.hpp"

namespace holdfast::kv {

class Databases;

// An index as INFO and the metrics show it. The numbers are those of this node's shard.
struct IndexStatus {
  std::uint32_t database = 0;
  std::string name;
  std::uint64_t documents = 0;
  std::uint64_t failures = 0;  // documents that could not be indexed
  std::uint64_t bytes = 0;
  std::uint64_t percent = 0;
  bool lacks_memory = false;
  std::uint64_t backlog = 0;     // changed keys that the index has yet to read
  std::uint64_t backlog_ms = 0;  // how long the oldest of them has waited
};

// Selects the indexes of `database` that cover the keys with `prefix`. For either field, nullopt
// stands for all.
struct IndexPlace {
  std::optional<std::uint32_t> database;
  std::optional<std::string_view> prefix;
};

// Builds and updates this node's search indexes from the keys and the IndexDefinitions; see
// docs/internals/search.md. It never changes the replicated state.
class Indexer final : public ScriptObserver {
 public:
  explicit Indexer(Databases& databases) : databases_(databases) {}
  Indexer(const Indexer&) = delete;
  Indexer& operator=(const Indexer&) = delete;

  // Continues indexing. One call may cost up to about three times `work_max`.
  // REQUIRES: no request is being executed.
  void step(std::uint64_t work_max, Instant now = {});
  bool has_work() const;
  std::uint64_t turn() const { return turn_; }  // a logical clock that each step() advances

  // Whether the node is still rebuilding an index after a start or after loading a snapshot, or is
  // working off the backlog of late entries. Indexes defined after note_caught_up() don't count.
  bool is_rebuilding() const;
  // Called when a follower has applied an entry long after it was written. Such entries arrive
  // faster than their writers were allowed to send them, so they can leave a long backlog.
  void note_late_entry() { catch_up_ = std::max(catch_up_, CatchUp::kLate); }
  // Called once the node has applied all entries that were committed before it started or loaded
  // its snapshot.
  void note_caught_up();
  struct Memory {
    std::uint64_t limit_bytes = 0;
    // If this limit is higher, it applies to complete indexes, and while is_rebuilding().
    std::uint64_t kept_bytes_max = 0;
    std::uint64_t data_bytes = 0;  // the estimated memory of the stored data and the indexes
    std::uint64_t heap_bytes = 0;  // the heap usage; needed only if is_any_incomplete()
  };
  // Above the limit, tries to free memory by dropping an index. Below the limit, may start to
  // rebuild a dropped index. Returns a message for the log if an index was dropped, or else "".
  std::string limit_memory(const Memory& memory);
  bool is_any_incomplete() const { return totals_.incomplete > 0; }

  // Returns this node's index for a definition, or null if step() has not yet started to build it
  // from the database's current keys.
  const DerivedIndex* find(std::uint32_t database, const IndexDefinitions::Defined& defined) const;
  // Whether the index has processed all key changes up to the logical time `turn` (see turn()).
  bool has_read(std::uint32_t database, const QueuedIndex& index, std::uint64_t turn) const;
  bool have_read(const IndexPlace& place, std::uint64_t turn) const;  // the same for all of them
  // An index may lag behind the keys. This returns the moment up to which the index is complete.
  // Returns nullopt if that moment is before `turn`, or if the index is halfway through a batch of
  // changes. REQUIRES: the index is built.
  std::optional<IndexedMoment> moment_of(std::uint32_t database, const QueuedIndex& index,
                                         std::uint64_t turn) const;

  // The estimated nanoseconds for reading the changes that all indexes had left at the last step().
  std::uint64_t backlog_work() const { return totals_.backlog_work; }
  std::uint64_t backlog_work(const IndexPlace& place) const;
  // Writers are slowed at this backlog. It is the work of 48 steps, or about a fifth of a second.
  std::uint64_t backlog_work_max() const { return 48 * step_work_; }
  // The number of documents that fill that backlog, if all are as large as the largest one so far.
  std::uint64_t documents_in_backlog() const {
    return backlog_work_max() / work_of_bytes(totals_.weight_max);
  }
  // These add the indexing that a script causes to script_costs().
  void script_begins() override;
  void script_ended(std::uint32_t database, Args args) override;
  const ScriptCosts& script_costs() const { return script_costs_; }
  const std::map<std::uint32_t, DatabaseIndexes>& by_database() const { return by_database_; }

  std::uint64_t bytes() const { return totals_.bytes; }
  std::vector<IndexStatus> status() const;

 private:
  // kLate follows note_late_entry(). It becomes kFarBehind if the backlog gets much longer than
  // writers can make it. Both end when the backlog is short.
  enum class CatchUp : std::uint8_t { kNone, kLate, kFarBehind };
  struct Totals {
    std::uint64_t bytes = 0;
    std::size_t incomplete = 0;  // indexes being built, or dropped for lack of memory
    std::uint64_t backlog_work = 0;
    std::uint64_t weight_max = 0;
  };

  const Keyspace& keyspace(std::uint32_t database) const;
  IndexedMoment present(std::uint32_t database) const;
  bool is_current(std::uint32_t database, const QueuedIndex& index) const;
  void for_each_at(const IndexPlace& place, const auto& visit) const;
  bool needs_definitions() const;
  void let_indexes_read(std::uint64_t work_max);
  std::uint64_t read_changes(std::uint32_t database, QueuedIndex& index, std::uint64_t work_max);
  void take_definitions();
  void free_retired();
  std::string give_up_largest(const Memory& memory);
  void recount();

  Databases& databases_;
  RetiredIndexes retired_;
  std::map<std::uint32_t, DatabaseIndexes> by_database_;
  std::uint64_t definitions_digest_ = 0;
  std::uint64_t turn_ = 0;
  std::uint64_t definitions_turn_ = 0;  // turn() at which the definitions last changed
  std::size_t next_index_ = 0;          // the index that step() serves first, round-robin
  bool has_caught_up_ = false;
  bool has_own_work_ = false;  // an index still has changes to process or garbage to free
  CatchUp catch_up_ = CatchUp::kNone;
  Totals totals_;
  ScriptCosts script_costs_;
  std::vector<std::size_t> dirty_before_script_;  // the sizes of DirtyKeys, along by_database_
  Instant now_;                                   // of the last step()
  std::uint64_t step_work_ = kWorkAtOnce;         // its `work_max`
};

}  // namespace holdfast::kv
