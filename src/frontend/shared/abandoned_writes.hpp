#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <vector>

#include "base/time.hpp"

namespace holdfast::frontend {

// Stands for the slots of a command that may use any key, such as FLUSHALL.
inline constexpr std::uint16_t kAnySlot = UINT16_MAX;

// Tracks the unfinished writes of closed connections, and the clients whose requests must wait so
// as not to overtake them; see CloseOrder. Each closed connection gets a number (`close`), in the
// order in which the node has noticed the closes.
class AbandonedWrites {
 public:
  enum class Stage : std::uint8_t {
    kInInput,    // the command is still in the connection's input buffer
    kSubmitted,  // the write is in flight, or has got UNKNOWN and may still be executed
  };
  struct Write {
    Stage stage = Stage::kInInput;
    std::uint16_t slot = 0;
    std::uint64_t close = 0;
    auto operator<=>(const Write&) const = default;
  };

  bool empty() const { return writes_.empty(); }
  std::uint64_t note_close() { return ++last_close_; }
  std::uint64_t last_close() const { return last_close_; }

  // Each add() needs one remove(). `client` is the one that has sent the write.
  void add(Write write, std::uint64_t client);
  void remove(Write write);
  // Like remove(), but takes effect only at end_doubt(). It is for a write that got UNKNOWN, and so
  // may still be executed. The node calls end_doubt() once no such write can be executed any more.
  void remove_after_doubt(Write write) { in_doubt_.push_back(write); }
  void end_doubt();
  void note_progress(Instant now) { progress_at_ = now; }
  // The last time at which an abandoned write was executed.
  Instant progress_at() const { return progress_at_; }

  // An outage is a time in which this node has stalled, or was out of touch with its leader; see
  // node::Outages. `until` is Instant::max() while the outage lasts.
  void note_outage(Instant until) { outage_until_ = until; }
  // The node has stalled if its present turn has not ended by this time.
  void expect_turn_by(Instant time) { turn_due_ = time; }
  bool had_trouble_since(Instant since, Instant now) const {
    return outage_until_ > since || now > turn_due_;
  }
  // The clients of a store's only node can't go elsewhere, so its trouble counts as no outage.
  void set_alone(bool is_alone) { is_alone_ = is_alone; }
  bool had_outage_since(Instant since, Instant now) const {
    return !is_alone_ && had_trouble_since(since, now);
  }

  // Returns true if `client` must wait for an abandoned write that is in `stage` and uses one of
  // `slots`. Only connections with a close number up to `until` count. take_woken() returns the
  // client once that write is removed.
  bool wait(std::uint64_t client, Stage stage, std::span<const std::uint16_t> slots,
            std::uint64_t until);
  void wake_at(std::uint64_t client, Instant deadline) { deadlines_.emplace(deadline, client); }
  // Whether another client waits for a write that is still in the input buffer of this closed
  // connection. wait() wakes the closed connection when that becomes true.
  bool is_input_awaited(std::uint64_t close) const { return awaited_.contains(close); }
  std::vector<std::uint64_t> take_woken(Instant now);
  Instant next_deadline() const;

 private:
  struct Entry {
    std::size_t count = 0;
    std::uint64_t client = 0;
    std::set<std::uint64_t> waiting;
  };
  using Writes = std::map<Write, Entry>;

  // Each write is also counted under this pseudo-slot, so that a request with kAnySlot can find the
  // newest write of all slots in one lookup.
  static constexpr std::uint16_t kSummarySlot = kAnySlot - 1;

  Writes::iterator find_newest(Write limit);

  Writes writes_;
  std::vector<Write> in_doubt_;
  std::set<std::uint64_t> awaited_;  // the closes for which is_input_awaited() is true
  std::vector<std::uint64_t> woken_;
  std::set<std::pair<Instant, std::uint64_t>> deadlines_;
  std::uint64_t last_close_ = 0;
  Instant progress_at_;
  Instant outage_until_;
  Instant turn_due_ = Instant::max();
  bool is_alone_ = false;
};

}  // namespace holdfast::frontend
