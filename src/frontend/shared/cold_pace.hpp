#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>

#include "base/time.hpp"
#include "frontend/shared/write_progress.hpp"
#include "kv/machine/cold_demand.hpp"
#include "replica/core/types.hpp"

namespace holdfast::frontend {

// With data tiering, decides when this node may submit a request to the log. It serves the node's
// own clients and those of other shards.
//
// Reads wait for all committed entries, and a short write to a cold value costs as much as the
// whole value. So each request is charged its cold work until it is applied, and only a window of
// that work may be under way. While the disks are behind, all writes that add data wait too. The
// clients that must wait take turns, with one request each.
class ColdPace {
 public:
  bool is_on() const { return window_.work != 0; }
  bool counts_hot_values() const { return window_.counts_hot_values; }
  // Whether the client may submit its request now. If not, it waits until take_next() returns it.
  bool admits(std::uint64_t client, const kv::ColdDemand& demand);
  // Must be called when the request was submitted.
  void charge(const kv::ColdDemand& demand);
  bool is_waiting(std::uint64_t client) const { return waiting_.contains(client); }

  // Drops the charges of applied requests. Must be called in each turn.
  void settle(Instant now, const replica::ColdWindow& window, const WriteProgress& progress);
  // Returns a waiting client that may go on, if there is one. It must ask admits() at once.
  std::optional<std::uint64_t> take_next(Instant now);
  Instant next_deadline() const;  // for settle() and take_next()

 private:
  // The requests of one turn.
  struct Charge {
    std::uint64_t work = 0;
    std::optional<std::uint64_t> last_write;  // see WriteProgress; set at the end of the turn
  };

  std::uint64_t work_of(const kv::ColdDemand& demand) const {
    return demand.work + demand.scripts * window_.script_work;
  }
  bool has_room() const {
    return !is_on() || is_cut_off_ || (!window_.is_closed && work_ < window_.work);
  }

  replica::ColdWindow window_;
  std::deque<Charge> charges_;
  std::uint64_t work_ = 0;  // of all charges
  std::deque<std::uint64_t> queue_;
  std::set<std::uint64_t> waiting_;      // the clients in queue_
  std::optional<std::uint64_t> chosen_;  // the last result of take_next(), until it has asked
  Instant trickles_at_;                  // when one request may pass the closed window
  bool is_cut_off_ = false;
};

}  // namespace holdfast::frontend
