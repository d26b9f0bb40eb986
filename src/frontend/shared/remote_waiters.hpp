#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "kv/commands/waiting.hpp"

namespace holdfast::frontend {

// Orders what clients wait for, and also finds all of that for one key.
struct AwaitedOrder {
  using is_transparent = void;
  bool operator()(const kv::Awaited& a, const kv::Awaited& b) const { return a < b; }
  bool operator()(const kv::Awaited& a, std::string_view key) const { return a.key < key; }
  bool operator()(std::string_view key, const kv::Awaited& a) const { return key < a.key; }
};

// The first clients that wait for each key at other nodes, as those nodes have told; see Waiters.
//
// The information may be outdated, and a node may hang. So an element is left to a remote waiter
// for at most kPatience. Then the remote waiters for that key are forgotten, until their nodes name
// them again.
class RemoteWaiters {
 public:
  using Places = std::vector<std::uint64_t>;
  static constexpr Duration kPatience = std::chrono::milliseconds(500);

  // Returns false if nothing has changed.
  bool set(NodeId node, const kv::Awaited& awaited, Places places);
  std::vector<kv::Awaited> awaited_at(NodeId node) const;

  bool empty() const { return keys_.empty(); }
  bool wait_for(const kv::Awaited& awaited) const { return keys_.contains(awaited); }
  // Calls visit(awaited) for all that remote clients wait for in this key.
  void for_each_in(std::string_view key, const auto& visit) const {
    const auto [begin, end] = keys_.equal_range(key);
    for (auto at = begin; at != end; ++at) visit(at->first);
  }
  // How many remote waiters have an earlier place.
  std::size_t ahead_of(const kv::Awaited& awaited, std::uint64_t place) const;

  // Tells whether a client of this node would take an element now if there were no remote waiters.
  void set_yielding(Instant now, const kv::Awaited& awaited, bool is_yielding);
  // Forgets the remote waiters that have not taken their element in time, and returns their keys.
  std::vector<kv::Awaited> take_overdue(Instant now);
  Instant next_deadline() const {  // Instant::max() if there is none
    return deadlines_.empty() ? Instant::max() : deadlines_.begin()->first;
  }

 private:
  struct Key {
    std::map<NodeId, Places> places;  // none is empty
    Instant deadline = Instant::max();
  };

  std::map<kv::Awaited, Key, AwaitedOrder> keys_;
  std::set<std::pair<Instant, kv::Awaited>> deadlines_;
};

}  // namespace holdfast::frontend
