#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "frontend/shared/write_progress.hpp"
#include "kv/machine/index_demand.hpp"

namespace holdfast::frontend {

// Decides when this node may submit a write that causes indexing, so that the indexes' backlog
// stays near kv::Indexer::backlog_work_max(). It serves the node's own clients and those of other
// shards.
//
// Each submitted write is charged its estimated work until the indexes have read it. A write may go
// on while the charges and the indexes' backlog are below the limit. Other nodes add to the same
// backlog, and might keep it full. So each prefix may always have a small part of the limit.
// The writers that must wait take turns, with one request each.
//
// An estimate may be far too low, and a submitted write can't be held any more. So each prefix has
// a window for its unapplied writes, which follows the backlog that they really leave.
class IndexPace {
 public:
  // Whether the client may submit its request now. If not, it waits until take_next() returns it.
  bool admits(const kv::Indexer& indexer, std::uint64_t client, const kv::IndexDemand& demand);
  // Must be called when the request was submitted.
  void charge(const kv::Indexer& indexer, const kv::IndexDemand& demand);
  bool is_waiting(std::uint64_t client) const { return waiting_.contains(client); }

  // Drops the charges that the indexes have read. Must be called in each turn, after their step.
  void settle(const kv::Indexer& indexer, const WriteProgress& progress);
  // Returns a waiting client that may go on, if there is one. It must ask admits() at once.
  std::optional<std::uint64_t> take_next(const kv::Indexer& indexer);
  // Whether settle() must be called even if the node has no other event.
  bool has_work() const { return has_new_charges_ && !waiting_.empty(); }

 private:
  // The writes that one Lane has submitted in one turn.
  struct Charge {
    std::uint64_t work = 0;
    std::uint64_t document_work = 0;          // the part of `work` that is for long documents
    std::uint64_t window_work = 0;            // counts in the window until they are applied
    std::vector<std::uint64_t> ids;           // its entries in Lane::ids
    std::optional<std::uint64_t> last_write;  // see WriteProgress; set at the end of the turn
    std::optional<std::uint64_t> applied_at;  // the kv::Indexer::turn() when they were finished
  };
  // The writes and the waiting writers of one kv::IndexPlace.
  struct Lane {
    std::deque<Charge> charges;
    std::uint64_t work = 0;
    std::uint64_t document_work = 0;
    std::uint64_t window = 0;
    std::uint64_t window_work = 0;   // of the charges that are not applied yet
    std::uint64_t backlog_work = 0;  // of its indexes, at the last settle()
    std::set<std::uint64_t> ids;     // the long documents in the charges
    std::deque<std::uint64_t> writers;
  };
  using Place = std::pair<std::optional<std::uint32_t>, std::optional<std::string>>;

  Lane& lane_of(const kv::Indexer& indexer, const kv::IndexPlace& place);
  bool has_room(const kv::Indexer& indexer, const Lane& lane) const;
  void settle(const kv::Indexer& indexer, const WriteProgress& progress,
              const kv::IndexPlace& place, Lane& lane);
  static void adapt_window(Lane& lane, std::uint64_t applied_work, std::uint64_t limit);

  std::map<Place, Lane, std::less<>> lanes_;
  std::set<std::uint64_t> waiting_;      // the writers of all lanes
  std::optional<std::uint64_t> chosen_;  // the last result of take_next(), until it has asked
  std::uint64_t work_ = 0;               // of all charges
  std::uint64_t unapplied_work_ = 0;     // of the charges that are not in the backlog yet
  std::uint64_t outside_bytes_ = 0;      // of writes that may be unapplied; see kv::IndexDemand
  bool has_new_charges_ = false;
  bool is_cut_off_ = false;
};

}  // namespace holdfast::frontend
