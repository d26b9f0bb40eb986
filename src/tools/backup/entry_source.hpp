#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "tools/backup/archive_format.hpp"
#include "tools/common/environment.hpp"

namespace holdfast::tools {

// The head that an archive will have when all fetched entries are saved.
struct ArchivePosition : ArchiveHead {
  // If the archive can't restore the whole store at that position now, this option of RAFT ENTRIES
  // tells the nodes why; see replica::EntriesRequest.
  Words caveat = {};
};

// Fetches an archive's next log entries from a cluster. It reads from one node until that node
// fails, and prints a notice about each failure and change of node.
class EntrySource {
 public:
  struct Delivery {
    std::string entries;            // the entries after ArchiveHead::last
    std::uint64_t complete_ms = 0;  // if not zero, all entries before this time are delivered
    // The index in the log of `cluster` at which the archive can continue. It is set only for a new
    // archive, or if all nodes have dropped the entry that the archive needs next.
    Index skip_to;
    std::uint64_t cluster = 0;
    std::uint64_t skipped_checksum = 0;  // of the entry before `skip_to`, if the node has it
    OffsetHistory::Step offset = {};     // from the status of the node
    Index commit = {};                   // the node's commit index
  };

  // With `from_birth`, a new archive begins with the cluster's first entry if the node has it.
  EntrySource(Environment& environment, Cluster& cluster, bool from_birth = false)
      : environment_(environment), cluster_(cluster), from_birth_(from_birth) {}

  // Returns the entries after `head.last`. It asks each node at most once, and returns an empty
  // Delivery if all fail. With `confirms`, it also tries to set Delivery::complete_ms. Throws
  // Failure if retrying can't help.
  Delivery poll(const ArchivePosition& head, bool confirms);
  // A time that the cluster has reached; zero if no node has answered yet.
  std::uint64_t cluster_ms() const { return cluster_ms_; }

 private:
  // The answers of the nodes in one call of poll().
  struct Round {
    std::size_t refusals = 0;  // nodes with an error that needs an operator
    std::size_t gaps = 0;      // nodes that have dropped the next entry
    Delivery after_gap = {};
  };

  Delivery read(Link& link, const ArchivePosition& head, bool confirms);
  void note_success(const Link& link, const ArchivePosition& head);
  Delivery end_round(const LinkLost& lost);

  Environment& environment_;
  Cluster& cluster_;
  bool from_birth_;
  Round round_;
  std::optional<Address> checked_;  // the node in use; its log was checked against the archive
  bool is_caught_up_ = false;       // we have read up to the commit index of `checked_`
  bool has_worked_ = false;
  std::string reported_;  // the last notice
  std::optional<Instant> gap_since_;
  std::uint64_t cluster_ms_ = 0;
};

}  // namespace holdfast::tools
