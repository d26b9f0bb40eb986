#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/planted.hpp"
#include "base/time.hpp"
#include "frontend/shared/remote_waiters.hpp"
#include "kv/commands/waiting.hpp"

namespace holdfast::frontend {

// The clients of a node that wait in commands such as BLPOP, in the order in which they came.
//
// When a key has something, the first clients that wait for it try their commands again: as many as
// can get something. Another client may be faster. Then the client here finds nothing, and keeps
// its place.
//
// Places order the clients of all nodes, as the tickets in Lamport's bakery algorithm do: a new one
// is higher than all that this node has heard of, and ends with the node's id. An element is left
// to the clients with earlier places at other nodes (RemoteWaiters). Otherwise the leader's clients
// would get every element, because the leader sees it first.
//
// Nothing here takes time while no awaited key changes.
class Waiters {
 public:
  // Returns the next place. A client takes it when its command arrives, since it may wait for the
  // first reply longer than those that come after it.
  std::uint64_t take_place() { return last_place_ = (last_place_ | kNodeBits) + 1 + node_.value(); }
  void set_node(NodeId node) { node_ = node; }
  // The client waits at this place. Without keys, it waits for something else, and tries again in
  // every turn of the node. REQUIRES: it does not wait yet.
  void add(std::uint64_t client, std::uint64_t place, std::vector<kv::Awaited> awaited,
           Instant deadline);
  // The client tried, and found nothing.
  void found_nothing(std::uint64_t client);
  void remove(std::uint64_t client);  // does nothing if the client does not wait

  // The key may have changed. nullopt: all keys may have changed.
  void key_changed(std::optional<std::string_view> key);
  // Returns the clients that must try now. Each is trying then until found_nothing() or remove().
  // `available(awaited)` is kv::StateMachine::available().
  template <class Available>
  std::vector<std::uint64_t> take_ready(Instant now, const Available& available);
  // Returns the clients whose deadline has passed, each only once. They still wait.
  std::vector<std::uint64_t> take_expired(Instant now);
  Instant next_deadline() const {  // Instant::max() if there is none
    return deadlines_.empty() ? Instant::max() : deadlines_.begin()->first;
  }
  // When take_ready() must be called even if no key changes; Instant::max() if never.
  Instant yielding_ends_at() const { return remote_.next_deadline(); }
  std::size_t count_with_deadline() const { return deadlines_.size(); }

  // For node::WaiterExchange. Keys are contested if one client takes from the others.
  void set_remote(NodeId node, const kv::Awaited& awaited, RemoteWaiters::Places places);
  void forget_remote(NodeId node);
  bool has_remote() const { return !remote_.empty(); }
  std::set<kv::Awaited> contested_keys() const;
  // The contested keys that have changed, or whose clients have, since the last call.
  std::set<kv::Awaited> take_news() { return std::exchange(news_, {}); }
  bool has_news() const { return !news_.empty(); }
  RemoteWaiters::Places first_places(const kv::Awaited& awaited) const;

  // Whether a client that came now would have to wait behind others.
  bool has_idle(const std::vector<kv::Awaited>& awaited) const;
  bool contains(std::uint64_t client) const { return waiters_.contains(client); }
  std::vector<std::uint64_t> clients() const;  // in their order
  std::size_t size() const { return waiters_.size(); }
  struct KeyCounts {
    std::size_t all = 0;        // different keys for which clients wait
    std::size_t of_groups = 0;  // those for which XREADGROUP waits, also for the end of its group
  };
  KeyCounts count_keys() const;

 private:
  // The clients that wait for the same thing. A client can be in several queues.
  struct Queue {
    std::map<std::uint64_t, std::uint64_t> idle;  // clients by their place
    std::set<std::uint64_t> trying;               // places
    bool is_changed = false;                      // and so it is in changed_
  };
  // Also finds all queues of a key.
  struct Order {
    using is_transparent = void;
    bool operator()(const kv::Awaited& a, const kv::Awaited& b) const { return a < b; }
    bool operator()(const kv::Awaited& a, std::string_view key) const { return a.key < key; }
    bool operator()(std::string_view key, const kv::Awaited& a) const { return key < a.key; }
  };
  using Queues = std::map<kv::Awaited, Queue, Order>;
  struct Waiter {
    std::uint64_t place;
    std::vector<Queues::iterator> queues;
    Instant deadline;
    bool is_trying = false;
  };

  static constexpr std::uint64_t kNodeBits = 0xffff;  // of a place

  void note_change(Queues::iterator queue);
  void look_again(Queues::iterator queue);
  void look_again(const kv::Awaited& awaited);
  void begin_to_try(Waiter& waiter);
  void stop_trying(Waiter& waiter);

  std::unordered_map<std::uint64_t, Waiter> waiters_;  // by client
  std::uint64_t last_place_ = 0;
  std::set<std::pair<Instant, std::uint64_t>> deadlines_;  // with the client
  std::set<std::uint64_t> without_keys_;                   // clients
  // A queue without clients is erased by take_ready(), so changed_ never has a dangling iterator.
  Queues queues_;
  std::vector<Queues::iterator> changed_;
  NodeId node_;
  RemoteWaiters remote_;
  std::set<kv::Awaited> news_;
};

// If n clients can get something, the first n must be trying. This holds for each queue after this
// call, until it changes again. A client that tries is counted in all of its queues, although it
// takes something from one key only. When it has finished, all of them count as changed.
template <class Available>
std::vector<std::uint64_t> Waiters::take_ready(Instant now, const Available& available) {
  for (const kv::Awaited& awaited : remote_.take_overdue(now)) look_again(awaited);
  std::vector<std::uint64_t> ready(without_keys_.begin(), without_keys_.end());
  for (const Queues::iterator at : std::exchange(changed_, {})) {
    Queue& queue = at->second;
    queue.is_changed = false;
    const std::uint64_t wanted = queue.idle.empty() ? 0 : available(at->first);
    const auto has_next = [&] { return queue.trying.size() < wanted && !queue.idle.empty(); };
    const auto remote_ahead = [&] {
      return planted(Bug::kRivalsIgnored) ? 0
                                          : remote_.ahead_of(at->first, queue.idle.begin()->first);
    };
    while (has_next() && queue.trying.size() + remote_ahead() < wanted) {
      ready.push_back(queue.idle.begin()->second);
      begin_to_try(waiters_.at(ready.back()));
    }
    remote_.set_yielding(now, at->first, has_next());
    if (queue.idle.empty() && queue.trying.empty()) queues_.erase(at);
  }
  return ready;
}

}  // namespace holdfast::frontend
