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

// A comparator for kv::Awaited that also allows lookups by key name alone.
struct AwaitedOrder {
  using is_transparent = void;
  bool operator()(const kv::Awaited& a, const kv::Awaited& b) const { return a < b; }
  bool operator()(const kv::Awaited& a, std::string_view key) const { return a.key < key; }
  bool operator()(std::string_view key, const kv::Awaited& a) const { return key < a.key; }
};

// Tracks "remote waiters": clients that are blocked on a key at other nodes. For each key, those
// nodes report the queue positions ("places") of their first waiters; see Waiters.
//
// A report may be outdated, and a node may hang. So an element is reserved for a remote waiter for
// at most kPatience. After that, the key's remote waiters are forgotten until reported again.
class RemoteWaiters {
 public:
  using Places = std::vector<std::uint64_t>;
  static constexpr Duration kPatience = std::chrono::milliseconds(500);

  // Replaces the queue positions that `node` has reported. Returns whether they have changed.
  bool set(NodeId node, const kv::Awaited& awaited, Places places);
  std::vector<kv::Awaited> awaited_at(NodeId node) const;

  bool empty() const { return keys_.empty(); }
  bool wait_for(const kv::Awaited& awaited) const { return keys_.contains(awaited); }
  // Calls visit(awaited) for each kv::Awaited with this key name that has remote waiters.
  void for_each_in(std::string_view key, const auto& visit) const {
    const auto [begin, end] = keys_.equal_range(key);
    for (auto at = begin; at != end; ++at) visit(at->first);
  }
  // Returns how many remote waiters are ahead of `place` in the queue.
  std::size_t ahead_of(const kv::Awaited& awaited, std::uint64_t place) const;

  // Records whether a client of this node is yielding: it leaves an available element to a remote
  // waiter. After kPatience of yielding, the key's remote waiters are overdue.
  void set_yielding(Instant now, const kv::Awaited& awaited, bool is_yielding);
  // Forgets the overdue remote waiters, and returns the keys that they were blocked on.
  std::vector<kv::Awaited> take_overdue(Instant now);
  Instant next_deadline() const {  // Instant::max() if there is none
    return deadlines_.empty() ? Instant::max() : deadlines_.begin()->first;
  }

 private:
  struct Key {
    std::map<NodeId, Places> places;  // has no empty lists
    Instant deadline = Instant::max();
  };

  std::map<kv::Awaited, Key, AwaitedOrder> keys_;
  std::set<std::pair<Instant, kv::Awaited>> deadlines_;
};

}  // namespace holdfast::frontend
