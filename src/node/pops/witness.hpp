#pragma once

#include <deque>
#include <optional>
#include <set>

#include "node/channel/channels.hpp"
#include "node/pops/messages.hpp"

namespace holdfast::node {

// Remembers the last PopNote of the other members' processes. If a machine dies, these notes are
// the only evidence of which replies it has sent.
class Witness {
 public:
  Witness(Context& node, Channels& channels);

  // Queues the note of this node's process for the other voters.
  void tell(std::uint64_t process, const kv::PopNote& note);
  // Returns the newest note of a process that has ended, or one with the serial zero if nobody has
  // heard any. Returns nullopt until the members have answered, and must be called again then.
  std::optional<kv::PopNote> inquire(Instant now, std::uint64_t process);

 private:
  struct Heard {
    std::uint64_t process = 0;
    NodeId node = {};  // zero unless this node has heard the process itself
    kv::PopNote note = {};
    std::uint64_t logged_serial = 0;
    std::optional<Instant> asked_at = {};
    std::set<NodeId> answered = {};
  };

  Heard& heard_of(std::uint64_t process);
  bool is_gone(const Heard& heard) const;
  void testify();

  Context& node_;
  Channels& channels_;
  OwnWrites::TopicId topic_;
  std::deque<Heard> heard_;  // the oldest process first
};

}  // namespace holdfast::node
