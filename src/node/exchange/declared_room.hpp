#pragma once

#include "base/running_median.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// While data tiering is on, writes this node's room in memory and on disk to the log; see
// kv::Tiering. The leader also keeps the list of the members there up to date.
class DeclaredRoom {
 public:
  explicit DeclaredRoom(Context& node);

 private:
  kv::MemberRoom steady_room(const kv::MemberRoom& declared);
  bool are_members_right() const;
  void write_missing();

  Context& node_;
  const OwnWrites::TopicId topic_;
  Instant check_at_;
  Instant sample_at_;
  RunningMedian shared_disk_bytes_;
  std::uint64_t last_sample_ = 0;
  std::uint64_t confirmed_bytes_ = 0;  // the smaller of the last two samples
};

}  // namespace holdfast::node
