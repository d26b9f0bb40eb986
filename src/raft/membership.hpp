#pragma once

#include <algorithm>
#include <concepts>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"

namespace holdfast::raft {

// The directory id of a member that was absent when its cluster began. It must join the cluster
// before it takes part.
inline constexpr std::uint64_t kAbsentDirectory = 1;

// One node of a cluster, and whether it votes. During a joint phase (Raft §6) a node can be a voter
// in the old set (C_old), in the new set (C_new), or in both.
struct Member {
  NodeId id;
  std::string address = {};  // HOST:PORT for its peers; not used by the core
  // The random id of the member's data folder. Raft relies on what a member has stored, so a folder
  // with another id can't take the member's place. Zero: any folder of this node may.
  std::uint64_t directory = 0;
  bool votes = true;    // is a voter in the new set
  bool voted = true;    // is a voter in the old set; equals `votes` outside of a joint phase
  bool leaves = false;  // is removed at the end of the joint phase
  // A learner that the leader makes a voter as soon as it has caught up. `replaces` is the member
  // that is removed in the same step; zero: none.
  bool joins = false;
  NodeId replaces = {};

  bool operator==(const Member&) const = default;
};

// The members of a cluster (Raft §6, Thesis §4.3). Any number of voters may change at once. During
// such a change the membership is joint: each decision needs a majority of the old and of the new
// set of voters.
//
// Invariants: members are sorted by id. Each set has a voter, unless there are no members at all;
// such a node belongs to no cluster yet and waits until it is added to one.
struct Membership {
  std::vector<Member> members;
  std::uint64_t cluster = 0;  // the cluster's id; random, and the same in all its memberships

  static Membership of(std::span<const NodeId> voters);

  const Member* find(NodeId node) const;
  bool contains(NodeId node) const { return find(node) != nullptr; }
  // Whether the node is a voter in the old or in the new set.
  bool is_voter(NodeId node) const;
  bool is_joint() const;
  // Whether the condition holds for a majority of each set.
  template <std::predicate<NodeId> Condition>
  bool has_quorum(Condition condition, const std::set<NodeId>& suspects = {}) const {
    return reached_by_quorum([&](NodeId node) { return condition(node) ? 1 : 0; }, suspects) == 1;
  }
  // The highest value that a majority of each set has reached; a default value if there are no
  // voters.
  //
  // The disks of `suspects` were put back. A majority then counts only if its intact nodes are at
  // least half of the set, and so overlap each earlier majority. The whole set also counts if it
  // has an intact node, because no further node could know more.
  template <std::invocable<NodeId> ValueOf>
  auto reached_by_quorum(ValueOf value_of, const std::set<NodeId>& suspects = {}) const {
    const auto reached_in = [&](bool Member::*is_counted) {
      const auto by_majority = reached_by_majority(is_counted, value_of);
      if (suspects.empty()) return by_majority;
      return std::min(by_majority, reached_despite(suspects, is_counted, value_of));
    };
    const auto by_new = reached_in(&Member::votes);
    return std::min(by_new, reached_in(&Member::voted));
  }
  // The membership at the end of the joint phase.
  Membership after_change() const;

  bool operator==(const Membership&) const = default;

 private:
  template <class ValueOf>
  auto reached_by_majority(bool Member::*is_counted, ValueOf value_of) const {
    std::vector<decltype(value_of(NodeId()))> values;
    values.reserve(members.size());
    for (const Member& member : members) {
      if (member.*is_counted) values.push_back(value_of(member.id));
    }
    if (values.empty()) return decltype(value_of(NodeId())){};
    std::ranges::sort(values, std::greater{});
    const std::size_t majority = values.size() / 2 + 1;
    return values[majority - 1];
  }
  template <class ValueOf>
  auto reached_despite(const std::set<NodeId>& suspects, bool Member::*is_counted,
                       ValueOf value_of) const {
    using Value = decltype(value_of(NodeId()));
    std::vector<Value> all;
    std::vector<Value> intact;
    for (const Member& member : members) {
      if (!(member.*is_counted)) continue;
      all.push_back(value_of(member.id));
      if (!suspects.contains(member.id)) intact.push_back(all.back());
    }
    if (intact.empty()) return Value{};
    const std::size_t half = (all.size() + 1) / 2;
    if (intact.size() < half) return std::ranges::min(all);
    std::ranges::sort(intact, std::greater{});
    return intact[half - 1];
  }
};

std::string encode(const Membership& membership);
// Returns nullopt if encode() cannot have written these bytes, or if they break an invariant.
std::optional<Membership> decode_membership(std::string_view bytes);
// Returns text for log lines, such as "1=HOST:PORT,2=HOST:PORT (learner)".
std::string to_string(const Membership& membership);

}  // namespace holdfast::raft
