#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "health/facts.hpp"

// Compares the data of a store with the room that data tiering has for it at each member.
namespace holdfast::health {

// Reports data that nears the cluster's limit, and the members that have too little room for it.
void check_rooms(const View& view, std::vector<Problem>& found);

// Returns the size of the data at the member that has applied most, or zero without tiering.
std::uint64_t tiered_data_bytes(const View& view);
// Whether the member's disk is full, or can't hold this much data beside the other files on it.
bool lacks_room(const Facts& member, std::uint64_t data_bytes);
// Says what the member's disk has room for, and what to do.
Problem room_problem(const Member& member, std::uint64_t data_bytes);

// Returns the leader's reason why this learner gets no vote, or "" if there is none.
std::string why_stays_learner(const View& view, NodeId learner);

// Returns a sentence, after a space, about the folders damaged-N. Returns "" if they are small.
std::string set_aside_advice(const DiskFacts& disk);

struct TieringObstacle {
  std::string text;         // a clause to follow "because", and the remedy, without a full stop
  bool is_certain = false;  // false if a member or a shard has not reported yet
};
inline constexpr std::string_view kNoReportOfRooms =
    "no node has reported its room. Start its nodes, and try again";
// Says why data tiering must not be turned on: a member has no limit of memory, or the store would
// evict keys or refuse writes at once. It covers the other shards of the view, too.
// REQUIRES: view.observer is not zero.
std::optional<TieringObstacle> obstacle_to_tiering(const View& view);

}  // namespace holdfast::health
