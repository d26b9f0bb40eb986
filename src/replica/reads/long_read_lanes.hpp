#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "replica/core/deadline_extension.hpp"
#include "replica/core/long_read.hpp"

namespace holdfast::replica {

// Decides when each long read begins. A read waits only for the threads of its own lane; see
// kv::kLaneWorkEnds.
//
// The reads of a lane begin in the order in which they would end if they all shared the processor
// evenly, as in fair queueing. So a cheap read overtakes expensive ones, but none waits for ever.
//
// A search that must not begin is not just dropped. It goes to a thread like any other read, and
// only returns an error there, because freeing its copy of the index may take long.
class LongReadLanes {
 public:
  // Work that continues a request goes first, because it frees the results of the earlier steps.
  enum class Place : bool { kByWork, kFirst };

  explicit LongReadLanes(std::size_t threads) : threads_(threads) {}

  void add(LongRead job, Place place);
  // Returns the reads that may begin now. done() must be called for each.
  std::vector<LongRead> take(const kv::MemoryBudget& memory);
  // Returns true if the read has a further try, which then waits here and has taken `completion`.
  bool done(Completion& completion);
  // Returns the clients that have got a search since the last call, and whose search still waits.
  std::vector<std::uint64_t> take_delayed();

  // Refuses the waiting searches whose deadline has passed.
  void expire(Instant now, const DeadlineExtension& extension);
  Instant next_deadline() const {
    return deadlines_.empty() ? Instant::max() : deadlines_.begin()->first;
  }
  // Refuses the client's search if it waits, and otherwise its further tries.
  void cancel_search(std::uint64_t client);

 private:
  struct Waiting {
    LongRead job;
    std::uint64_t rank = 0;  // the value of Lane::share at which the read would end
  };
  struct Running {
    std::size_t lane = 0;
    Place place = Place::kByWork;
    std::optional<Instant> deadline;
    bool is_cancelled = false;
  };
  struct Lane {
    std::set<std::pair<std::uint64_t, RequestKey>> by_rank;
    // The work that a read would have got so far, had it been waiting from the beginning.
    std::uint64_t share = 0;
    std::size_t running = 0;
  };

  bool has_room(std::size_t lane, const kv::MemoryBudget& memory) const;
  LongRead remove(RequestKey key);
  void refuse(RequestKey key, kv::Reply error);

  std::size_t threads_;
  std::array<Lane, kv::kLanes> lanes_;
  std::map<RequestKey, Waiting> waiting_;
  std::map<RequestKey, Running> running_;
  std::set<std::pair<Instant, RequestKey>> deadlines_;  // of the waiting searches
  std::vector<RequestKey> new_searches_;                // see take_delayed()
};

// The reply to a search that was not begun, because its client is gone.
kv::Reply cancelled_search();

}  // namespace holdfast::replica
