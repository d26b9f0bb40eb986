#pragma once

#include <cstdint>

#include "kv/machine/state_machine.hpp"
#include "kv/store/loaded_values.hpp"

namespace holdfast::replica {

struct LoadLimits {
  bool has_cold_values = false;         // if not, there is nothing to fetch
  std::uint64_t ahead_bytes = 0;        // for the values of requests whose turn has not come yet
  std::uint64_t request_bytes_max = 0;  // see MemoryLimits
  std::uint64_t reading_bytes = 0;      // see kv::LoadedValues, as of the beginning of the turn
};

// Starts background reads of the cold values that requests declare, so that the node's thread need
// not wait for the disk when it executes them. It limits the memory of the values that it holds.
// Each queue of requests has a loader of its own, so that one can't starve another.
// REQUIRES: the object outlives the holds that it returns.
class ValueLoader {
 public:
  enum class For : bool { kReads, kWrites };  // the values for writes are read first

  // `machine` and `limits` must outlive this object.
  ValueLoader(const kv::StateMachine& machine, const LoadLimits& limits, For purpose)
      : machine_(machine), limits_(limits), is_urgent_(purpose == For::kWrites) {}
  ValueLoader(const ValueLoader&) = delete;
  ValueLoader& operator=(const ValueLoader&) = delete;

  bool is_needed() const { return limits_.has_cold_values; }
  // Whether the request needs any cold value, even one that has a copy.
  bool needs_cold_values(const kv::Call& call) const;
  // Whether the request would have to wait for the disk.
  bool lacks_values(const kv::Call& call) const;
  // Fetches the values of a request that is to be executed next, up to the limit for a request.
  kv::ValueHold fetch(const kv::Call& call);
  // Fetches the values of a later request, as far as they fit into LoadLimits::ahead_bytes.
  kv::ValueHold fetch_ahead(const kv::Call& call);
  // Half of the room must be free, so that the values of most requests fit as a whole.
  bool has_room_ahead() const { return held_bytes_ <= limits_.ahead_bytes / 2; }
  // Whether further calls of fetch() should wait. The holds of fetch_ahead() alone never cause
  // that. Reads go on when their requests have timed out, so those under way are limited, too.
  bool is_full() const {
    return held_bytes_ > 2 * limits_.ahead_bytes || limits_.reading_bytes > 4 * limits_.ahead_bytes;
  }

 private:
  const kv::StateMachine& machine_;
  const LoadLimits& limits_;
  const bool is_urgent_;
  std::uint64_t held_bytes_ = 0;
};

}  // namespace holdfast::replica
