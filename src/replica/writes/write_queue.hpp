#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "kv/core/call.hpp"
#include "replica/core/deadline_extension.hpp"
#include "replica/core/types.hpp"

namespace holdfast::replica {

// The argument with which kv::kLocalReply changes nothing and replies with null.
std::string null_reply();
// The reply to a write that WriteQueue has withdrawn, and that was not executed.
kv::Reply withdrawn_reply();

// The writes of this node's clients, from submission until this node has applied them.
//
// A write gets the next sequence number of this node's epoch when it is first sent to the leader.
// The leader may fail before the write is committed. So all writes that are not applied yet are
// sent again with the same numbers, and replicas apply each number only once (kv::StateMachine).
// Thus each write is executed exactly once as long as the node that the client talks to keeps
// running.
//
// A write whose client got the reply UNKNOWN must not be executed much later. Therefore:
//  1. The write stays in the queue, and the node requests a new epoch.
//  2. When the new epoch is open, no replica applies numbers of the old epoch any more.
//  3. The write is dropped, and the writes behind it get numbers of the new epoch.
// A node also opens an epoch when it starts.
//
// Invariants:
//  - numbered_[i] has the sequence number first_seq_ + i.
//  - sent_ and given_up_ are at most numbered_.size().
//  - The first given_up_ elements of numbered_ have no key, and all others have one.
//  - Deadlines never fall along numbered_ and then along waiting_.
class WriteQueue {
 public:
  WriteQueue(NodeId self, std::uint64_t nonce, const Config& config)
      : self_(self), nonce_(nonce), config_(config), resend_after_(config.resend_interval) {}

  // Returns an error reply if the command or the queue is too large.
  std::optional<kv::Reply> add(Instant now, RequestKey key, const kv::Call& call);
  // While this is set, no epoch is requested. So a node that has just started sends no write.
  void hold_epoch(bool holds) { holds_epoch_ = holds; }
  // This is for the next batches; see kv::CommandBatch::memory.
  void set_memory_budget(const kv::MemoryBudget& budget) { memory_ = budget; }
  // Replaces a blocking command by a write that changes nothing and replies with null. If it was
  // sent already, the leader may have either of the two. Both have the same number, so replicas
  // execute only one. Does nothing if there is no such write.
  void cancel(RequestKey key);
  // Keeps the writes of some clients from being sent, or sent again. A write that has no number yet
  // gets withdrawn_reply() at once. One that has a number is replaced as by cancel(), so its reply
  // tells whether an earlier copy was executed.
  void withdraw_if(const std::function<bool(std::uint64_t client)>& is_meant);
  // Does the same for one client, and refuses its further writes until forget_client(). The queue
  // is searched by the next finish_withdrawals(), once for all such clients.
  void withdraw(std::uint64_t client) { has_withdrawals_ |= withdrawn_.insert(client).second; }
  void finish_withdrawals();
  void forget_client(std::uint64_t client) { withdrawn_.erase(client); }
  using Check = std::function<std::optional<kv::Reply>(const kv::Call&)>;
  // Completes the writes that were never sent and for which `check` returns an error.
  void refuse_if(const Check& check);
  // The same, but also replaces such writes by their error if they were sent; see cancel().
  void revoke_if(const Check& check);
  // The next three functions identify a write by its last_added(). hold_from() keeps that write and
  // all later ones from being sent. words_of_unsent() returns no words if the write is gone.
  static constexpr std::uint64_t kNoWrite = UINT64_MAX;
  void hold_from(std::uint64_t write) { held_from_ = write; }
  std::vector<std::string_view> words_of_unsent(std::uint64_t write) const;
  void refuse(std::uint64_t write, kv::Reply refusal);  // REQUIRES: it is held, and not gone
  // The next encoded batch for the leader: writes, or the request to open an epoch. Empty if there
  // is nothing to send now. The batch is preceded by `room` zero bytes, in which the caller can
  // write a header without copying the commands.
  std::string next_batch(Instant now, std::size_t room = 0);
  // A long write can become a log entry of its own, which shares its bytes with this queue. That
  // works only the first time, because the bytes of an entry never change.
  bool is_next_shareable() const;
  Payload next_entry(Instant now, std::string entry_header);  // REQUIRES: is_next_shareable()
  // Makes next_batch() return all writes again that are not applied yet.
  void send_again();
  // Completes writes that have waited too long, and sends writes again that seem to be lost.
  void tick(Instant now, bool leader_is_self);
  void extend(const DeadlineExtension& extension) { extension_ = extension; }

  // Events from the state machine, see kv::ApplyEvents. `durable` is when the entry was durable on
  // this node; zero if unknown.
  void batch_begins() { executing_since_ = config_.stopwatch(); }
  void applied(Instant now, Index epoch, std::uint64_t seq, kv::Reply&& reply, Instant durable = {},
               kv::KeyNames&& keys_read = {});
  void gap(Index epoch, std::uint64_t expected);
  // Sends the writes from `next_seq` on again, and only a few at a time; see kv::Allowance.
  void cut_short(Index epoch, std::uint64_t next_seq);
  // Sends no write while `count` are under way. Each applied one raises the limit again. Otherwise
  // many short entries could hold more work than a node can take back.
  void limit_sent(std::size_t count) { sent_max_ = std::min(sent_max_, count); }
  void opened(std::uint64_t nonce, Index epoch);
  // The state was replaced by a snapshot, in which `epoch` is this node's epoch and `next_seq` its
  // next number. Writes that the snapshot includes end with the reply UNKNOWN, because their real
  // replies are lost.
  void skipped(Index epoch, std::uint64_t next_seq);

  std::vector<Completion> take_completions() { return std::exchange(completions_, {}); }
  std::size_t completed() const { return completions_.size(); }  // for take_completions()
  // The client that waits for the write that is applied next, which must be of this epoch. Zero if
  // there is none.
  std::uint64_t next_client(Index epoch) const;
  Index epoch() const { return epoch_; }
  bool awaits_epoch() const { return renumbering_; }
  // True if this process has opened an epoch.
  bool has_opened() const { return static_cast<bool>(epoch_); }
  std::size_t size() const { return numbered_.size() + waiting_.size(); }  // writes
  std::size_t bytes() const { return bytes_; }                             // memory that they take
  // The writes are numbered from 1 as they are added. All up to last_finished() have their replies.
  std::uint64_t last_added() const { return arrivals_; }
  std::uint64_t last_finished() const {
    const Write* oldest = oldest_unanswered();
    return oldest == nullptr ? arrivals_ : oldest->arrival - 1;
  }
  std::size_t unsent_bytes() const { return bytes_ - sent_bytes_; }
  // When the oldest write without a reply was added; Instant::max() if there is none.
  Instant oldest_added_at() const;
  Instant next_deadline() const;  // for tick(); Instant::max() if nothing waits

 private:
  struct Write {
    std::optional<RequestKey> key;  // nothing after the client got the reply UNKNOWN
    CommandBytes command;
    Instant deadline;
    Instant sent = {};
    std::uint64_t arrival = 0;  // rises along numbered_ and then along waiting_
    bool is_blocking = false;
    bool is_answered = false;
    bool is_withdrawn = false;
  };
  static std::size_t cost(const Write& write) {
    return write.command.size() + kRequestOverheadBytes;
  }
  const Write* oldest_unanswered() const {
    if (given_up_ < numbered_.size()) return &numbered_[given_up_];
    return waiting_.empty() ? nullptr : &waiting_.front();
  }
  // After this long without an answer, writes that were sent count as lost.
  Duration answer_time() const { return resend_after_ + raft::travel_time(sent_bytes_); }
  // The commands that fit into the next batch and into Config::window_bytes.
  struct Commands {
    std::uint32_t count = 0;
    std::size_t bytes = 0;
  };
  Commands next_commands() const;
  // Replaces the command by one that only gives this encoded reply.
  void replace(Write& write, std::string_view reply);
  void begin_batch(Instant now, Commands commands, Writer& out);
  Write& send_next(Instant now);
  Instant end_of(Instant deadline) const;  // with the extension
  void expire(Instant now);
  // Removes the first of numbered_, whose cost() was `bytes`.
  void pop_front(std::size_t bytes);
  // Returns null if no client waits for the reply.
  Completion* finish(Write& write, kv::Reply&& reply);

  NodeId self_;
  std::uint64_t nonce_;
  const Config& config_;

  std::deque<Write> numbered_;  // sent at least once in this epoch
  std::deque<Write> waiting_;   // not sent in this epoch yet
  std::size_t bytes_ = 0;       // cost() of all writes
  Index epoch_;                 // zero before the first one is open
  bool holds_epoch_ = false;
  bool renumbering_ = true;        // waits for a new epoch; no writes are sent until it is open
  std::uint64_t first_seq_ = 1;    // sequence number of numbered_.front()
  std::size_t given_up_ = 0;       // this many at the front of numbered_ got the reply UNKNOWN
  std::size_t sent_ = 0;           // this many at the front of numbered_ are probably not lost
  std::size_t sent_bytes_ = 0;     // cost() of these
  std::uint64_t gap_seen_at_ = 0;  // the last gap after which the writes were sent again
  // At most this many writes are sent and not applied. Each applied one raises the limit.
  std::size_t sent_max_ = SIZE_MAX / 2;

  std::uint64_t arrivals_ = 0;
  std::uint64_t held_from_ = kNoWrite;
  std::map<RequestKey, std::uint64_t> blocking_;  // Write::arrival, for cancel()
  std::set<std::uint64_t> withdrawn_;             // clients; see withdraw()
  bool has_withdrawals_ = false;                  // finish_withdrawals() has work

  DeadlineExtension extension_;
  Instant executing_since_;  // by Config::stopwatch
  Instant applied_at_;       // when the last write was applied
  kv::MemoryBudget memory_;
  Duration resend_after_;
  // Since when the leader has not answered. Nothing if no answer is awaited.
  std::optional<Instant> waiting_since_;
  std::vector<Completion> completions_;
};

}  // namespace holdfast::replica
