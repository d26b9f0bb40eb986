#pragma once

#include <optional>
#include <string>
#include <vector>

#include "explore/bounds.hpp"
#include "explore/hasher.hpp"
#include "raft/core.hpp"

namespace holdfast::explore {

// Every time has this value, and all durations are zero. Therefore
// - every timeout is always due;
// - a message from a leader never keeps a node from voting for another one;
// - a leader's tick always finds that no majority has answered;
// - a request without an answer is repeated as soon as the peer answers anything.
// In this way, everything that any timing allows can happen at any moment.
inline constexpr Instant kNow{std::chrono::seconds(1)};

// A read that the node has requested and that is not granted yet.
struct OpenRead {
  std::uint64_t read_id = 0;
  Index floor;  // the commit index of the cluster when the read was requested
};

// A snapshot that a node has received and not yet installed. Its file may be durable already.
struct ReceivedSnapshot {
  NodeId from;
  raft::SnapshotMeta meta;
  bool operator==(const ReceivedSnapshot&) const = default;
};

// A node: its Core, and everything around it that the Core needs.
struct Node {
  raft::Core core;
  raft::Restored disk{};
  std::vector<raft::Persist> writing{};  // passed to the disk, not finished
  Ticket durable{};
  Index handed_out{};
  std::uint64_t read_ids = 0;  // the id of the newest read; it survives a crash
  std::vector<OpenRead> reads{};
  std::optional<ReceivedSnapshot> received{};
  std::optional<raft::Restored> copy{};  // the disk may be put back to this
  std::uint64_t put_backs = 0;

  template <class Visitor>
  void describe(Visitor& visit) const {
    visit(core.id(), core, disk, writing, handed_out, read_ids, reads, received, copy, put_backs);
  }
  Fingerprint fingerprint(const Renaming& renaming) const;
};

// An event that a node handles. Every event is a turn of its own.
struct Input {
  enum class Kind : std::uint8_t {
    kDeliver,  // argument: the message
    kFinishWrite,
    kTimeout,
    kPropose,
    kRead,      // argument: the committed index
    kCrash,     // and restart; argument: see Crash
    kTransfer,  // argument: the node that becomes leader
    kChange,    // argument: the new voters, one bit for each node from 1
    kSnapshot,  // argument: the last entry in the snapshot
    kReceive,   // argument: the snapshot
    kInstall,   // the snapshot that was received
    kCopyDisk,
    kPutBack,  // and restart as a suspect
  };
  Kind kind = Kind::kDeliver;
  std::uint32_t argument = 0;

  bool operator==(const Input&) const = default;
};

// The contents of the disk at the moment of a crash.
struct Crash {
  std::size_t finished = 0;   // this many of the unfinished writes had finished
  bool has_received = false;  // the received snapshot was durable

  std::uint32_t argument() const {
    return static_cast<std::uint32_t>(2 * finished + (has_received ? 1 : 0));
  }
  static Crash of(std::uint32_t argument) { return {argument / 2, argument % 2 != 0}; }
};

// The result of a node's turn.
struct Outcome {
  Node node;  // not valid if a CHECK failed
  std::vector<raft::Envelope> sent{};
  std::size_t forced_writes = 0;  // writes that finished because the disk was too far behind
  std::vector<raft::ReadGranted> reads_granted{};
  std::string violation{};                  // the property that does not hold; empty if all hold
  bool check_failed = false;                // the property is a CHECK in the core
  std::optional<raft::Envelope> promise{};  // the message that breaks the property, if one does
};

// The configuration of node `id`, and its state after its first start.
raft::Config config_of(NodeId id, const Bounds& bounds);
Node first_start(NodeId id, const Bounds& bounds);

// The message or snapshot that the argument of an input refers to.
struct Operand {
  const raft::Envelope* message = nullptr;
  const ReceivedSnapshot* snapshot = nullptr;
};
// Lets the node handle the input and all its effects, and checks the properties of a single node.
Outcome take_turn(const Node& before, Input input, Operand operand, const Bounds& bounds);

// Returns the log with which a node starts from this disk.
raft::Log recovered(const raft::Restored& disk);

// Returns the target of a membership change. `voters` has one bit for each node from 1.
raft::Membership members_of(std::uint32_t voters, const Bounds& bounds);

}  // namespace holdfast::explore
