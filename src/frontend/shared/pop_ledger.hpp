#pragma once

#include <cstdint>
#include <span>
#include <utility>

#include "base/time.hpp"
#include "kv/core/pops.hpp"

namespace holdfast::frontend {

// Numbers the pops of this process, and tracks which of their replies have not been sent; see
// docs/internals/pops.md. Each number from begin() must end in exactly one of close(), send(),
// let_stand() and give_back().
class PopLedger {
 public:
  // Preserves the notes for the case that this process ends.
  class Notes {
   public:
    virtual ~Notes() = default;
    // Stores the note where the next process on this machine finds it.
    virtual void keep(const kv::PopNote& note) = 0;
    // Queues the note for the other voters.
    virtual void tell(const kv::PopNote& note) = 0;
    // Sends the queued notes now.
    virtual void flush() = 0;
  };

  // REQUIRES: `notes` exists during all calls of begin(), send() and end_turn().
  void start(std::uint64_t process, Notes& notes) {
    process_ = process;
    notes_ = &notes;
  }
  // Pops are held only while this is not zero; see kv::Pop::node.
  void set_node(NodeId node) { node_ = node; }
  bool is_on() const { return static_cast<bool>(node_); }
  std::uint64_t process() const { return process_; }
  // A node that has just started does not know whether the rules in force have holds, until it has
  // applied its log.
  enum class Rules : std::uint8_t { kKnown, kAwaited, kOverdue };
  Rules rules() const { return rules_; }
  void set_rules(Rules rules) { rules_ = rules; }

  // REQUIRES: is_on().
  kv::Pop begin(Instant now);
  // The pop has taken nothing, and never will.
  void close(std::uint64_t number) { note_.unsent.remove(number); }
  // The pop has taken elements, so its reply is likely to be sent in this turn.
  void expect_sending(std::uint64_t number) { expected_.add(number); }
  // Must be called just before the replies to these pops are handed to a socket.
  void send(Instant now, std::span<const std::uint64_t> numbers);
  // The pop's elements stay popped, although nobody gets them.
  void let_stand(std::uint64_t number);
  // The pop's reply will never be sent. The pop may still be executed, if it got UNKNOWN.
  void give_back(std::uint64_t number) { given_back_.add(number); }
  // Must be called after the last send() of each turn.
  void end_turn(Instant now) {
    if (!expected_.empty() || !told_.empty() || is_note_outdated_) correct_note(now);
  }

  // Keeps a note with a new serial, and queues it for the other voters.
  void make_note(Instant now);

  bool has_given_back() const { return !given_back_.empty(); }
  // Returns the pops that were given back since the last call. They count as unsent until
  // note_returned().
  NumberSet take_given_back() { return std::exchange(given_back_, {}); }
  void note_returned(const NumberSet& numbers) { note_.unsent.remove(numbers); }
  // Returns a settlement that returns these pops, and leaves all other unsent ones open.
  kv::Settlement settlement(NumberSet returning) const;
  const kv::PopNote& note() const { return note_; }

 private:
  void correct_note(Instant now);

  Notes* notes_ = nullptr;
  NodeId node_;
  Rules rules_ = Rules::kKnown;
  std::uint64_t process_ = 0;
  std::uint64_t last_number_ = 0;
  kv::PopNote note_{.unsent = NumberSet({1, UINT64_MAX})};
  Instant told_at_;
  bool is_note_outdated_ = false;
  NumberSet expected_;  // see expect_sending(); the other voters have not been told of these
  NumberSet told_;      // the other voters count these as sent, but they have not left yet
  NumberSet given_back_;
};

}  // namespace holdfast::frontend
