#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "tools/common/terminal.hpp"

namespace holdfast::tools {

// The node does not have the snapshot any more.
struct SnapshotReplaced : LinkLost {
  using LinkLost::LinkLost;
};

// Gets the file of a node's newest snapshot, part by part. Each request renews the lease under
// which the node keeps the file, so a part is only as large as the line carries in a second.
//
// Its functions throw LinkLost if the backup must begin anew. The link has no replies outstanding
// after SnapshotReplaced.
class SnapshotDownload {
 public:
  // `link` belongs to a member of the cluster. It is replaced if the connection breaks.
  SnapshotDownload(Environment& environment, Cluster& cluster, Link& link);

  std::uint64_t last_entry() const { return last_entry_; }
  std::uint64_t size() const { return size_; }
  bool is_done() const { return first_part_.empty() && received_ == size_; }
  // REQUIRES: !is_done().
  std::string next_part();
  // Says that the backup can't begin anew, so a broken connection is worth the longest wait.
  void insist() { insists_ = true; }

 private:
  void request_part();
  std::string receive_part();
  void reconnect(const LinkLost& cause);

  Environment& environment_;
  Cluster& cluster_;
  Link& link_;
  StatusLine line_;
  Instant begin_;
  Instant received_at_;
  std::string number_;  // identifies the snapshot
  std::uint64_t last_entry_ = 0;
  std::uint64_t size_ = 0;
  std::uint64_t received_ = 0;
  std::deque<std::uint64_t> requested_ends_;  // of the parts that are under way
  std::string first_part_;                    // until next_part() has returned it
  bool insists_ = false;
};

}  // namespace holdfast::tools
