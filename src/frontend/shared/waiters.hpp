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

#include "base/time.hpp"
#include "frontend/shared/expected_elements.hpp"
#include "frontend/shared/remote_waiters.hpp"
#include "kv/commands/waiting.hpp"
#include "kv/machine/state_machine.hpp"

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
// A client need not wait until a push is applied. It tries early, as soon as the push is expected,
// so that its command follows the push into the log. A client whose early try is in doubt may find
// nothing, so nobody behind it tries early: that client would get the next element out of turn.
//
// Nothing here takes time while no awaited key changes.
class Waiters {
 public:
  // Returns the next place. A client takes it when its command arrives, since it may wait for the
  // first reply longer than those that come after it.
  std::uint64_t take_place() { return last_place_ = (last_place_ | kNodeBits) + 1 + node_.value(); }
  // Slots have moved at this cluster time. Their clients bring their places along, and all shards
  // give higher ones from now on. A millisecond has room for 64 places.
  void note_handover(std::uint64_t time_ms) {
    last_place_ = std::max(last_place_, time_ms * 64 * (kNodeBits + 1));
  }
  void set_node(NodeId node) { node_ = node; }
  // The client waits at this place. Without keys, it waits for something else, and tries again in
  // every turn of the node. REQUIRES: it does not wait yet.
  void add(std::uint64_t client, std::uint64_t place, std::vector<kv::Awaited> awaited,
           Instant deadline);
  // Another shard has chosen the client, which is trying from now on.
  void wake(std::uint64_t client, bool is_early);
  // The client tried, and found nothing.
  void found_nothing(std::uint64_t client);
  void remove(std::uint64_t client);  // does nothing if the client does not wait

  // The key may have changed. nullopt: all keys may have changed.
  void key_changed(std::optional<std::string_view> key);
  // This node has submitted the write. It counts only for the next take_ready().
  void expect(const kv::Call& write);
  bool expects_elements() const { return expects_elements_; }
  // Returns the clients that must try now. Each is trying then until found_nothing() or remove().
  // `available(awaited)` is kv::StateMachine::available().
  template <class Available>
  std::vector<std::uint64_t> take_ready(Instant now, const Available& available);
  // Whether the client's try is for an element that was only expected.
  bool tries_early(std::uint64_t client) const;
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
  std::set<kv::Awaited> take_news();
  bool has_news() const { return !news_.empty(); }
  // Whether a contested key has got its first client since take_news().
  bool has_new_key() const { return has_new_key_; }
  RemoteWaiters::Places first_places(const kv::Awaited& awaited) const;
  // The elements that this node's writes add for clients of other nodes, since the last call.
  using Announcements = std::map<kv::Awaited, ExpectedElements>;
  Announcements take_announcements() { return std::exchange(announcements_, {}); }
  // Another node has announced these elements.
  void expect(const kv::Awaited& awaited, ExpectedElements elements);

  // Takers wait for a contested key, and readers wait in XREAD. A key may be of any database.
  bool has_takers() const { return contested_queues_ > 0; }
  bool has_takers(std::string_view key) const;
  bool has_readers() const { return queues_.size() > contested_queues_; }
  // Whether the key, or with nullopt any key, has entries for a reader that is not trying yet.
  bool wakes_reader(std::optional<std::string_view> key, const kv::StateMachine& machine) const;
  // Whether an early try for the key is in doubt, so that no further client tries early.
  bool is_in_doubt(std::string_view key) const;
  // Whether a client tries for an element that this node's state has.
  bool has_due_tries() const { return due_tries_ > 0; }

  // Whether a client that came now would have to wait behind others.
  bool has_idle(const std::vector<kv::Awaited>& awaited) const;
  // Whether other clients of this node wait for one of the keys, or are trying.
  bool has_any(const std::vector<kv::Awaited>& awaited) const;
  bool contains(std::uint64_t client) const { return waiters_.contains(client); }
  std::vector<std::uint64_t> clients() const;                    // in their order
  const kv::Awaited* first_key_of(std::uint64_t client) const {  // null if it waits for no key
    const auto& queues = waiters_.at(client).queues;
    return queues.empty() ? nullptr : &queues.front()->first;
  }
  std::size_t size() const { return waiters_.size(); }
  // A client that waits for a key of another shard is counted only by that shard's host.
  void set_far(std::uint64_t client, bool is_far);
  std::size_t counted() const { return size() - far_.size(); }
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
    std::size_t in_doubt = 0;                     // those of `trying` with Try::kInDoubt
    ExpectedElements expected;                    // since the last take_ready()
    bool is_changed = false;                      // and so it is in changed_
  };
  using Queues = std::map<kv::Awaited, Queue, AwaitedOrder>;
  // A client tries for an element that the key has, that is likely to come, or that may come.
  enum class Try : std::uint8_t { kNone, kDue, kEarly, kInDoubt };
  struct Waiter {
    std::uint64_t place;
    std::vector<Queues::iterator> queues;
    Instant deadline;
    Try state = Try::kNone;
  };

  static constexpr std::uint64_t kNodeBits = 0xffff;  // of a place

  void note_change(Queues::iterator queue);
  void look_again(Queues::iterator queue);
  void look_again(const kv::Awaited& awaited);
  void expect(Queues::iterator queue, ExpectedElements elements);
  // Adds the clients that must try to `ready`. `available` clients can get something now.
  void choose(Instant now, Queues::iterator at, std::uint64_t available,
              std::vector<std::uint64_t>& ready);
  void choose_early(Queues::iterator at, std::vector<std::uint64_t>& ready);
  // How many clients of other nodes come before the first idle one. REQUIRES: there is one.
  std::size_t remote_ahead(Queues::iterator queue) const;
  // Returns the first idle client, which is trying from now on.
  std::uint64_t begin_to_try(Queue& first_of, Try state);
  void begin_to_try(Waiter& waiter, Try state);
  void stop_trying(Waiter& waiter);

  std::unordered_map<std::uint64_t, Waiter> waiters_;  // by client
  std::uint64_t last_place_ = 0;
  std::set<std::pair<Instant, std::uint64_t>> deadlines_;  // with the client
  std::set<std::uint64_t> without_keys_;                   // clients
  std::set<std::uint64_t> far_;                            // see set_far()
  // A queue without clients is erased by take_ready(), so changed_ never has a dangling iterator.
  Queues queues_;
  std::vector<Queues::iterator> changed_;
  std::size_t contested_queues_ = 0;
  std::size_t due_tries_ = 0;
  NodeId node_;
  RemoteWaiters remote_;
  std::set<kv::Awaited> news_;
  bool has_new_key_ = false;
  bool expects_elements_ = false;  // some queue does
  Announcements announcements_;
};

// If n clients can get something, the first n must be trying. This holds for each queue after this
// call, until it changes again. A client that tries is counted in all of its queues, although it
// takes something from one key only. When it has finished, all of them count as changed.
template <class Available>
std::vector<std::uint64_t> Waiters::take_ready(Instant now, const Available& available) {
  for (const kv::Awaited& awaited : remote_.take_overdue(now)) look_again(awaited);
  std::vector<std::uint64_t> ready(without_keys_.begin(), without_keys_.end());
  expects_elements_ = false;
  for (const Queues::iterator at : std::exchange(changed_, {})) {
    choose(now, at, at->second.idle.empty() ? 0 : available(at->first), ready);
  }
  return ready;
}

}  // namespace holdfast::frontend
