#pragma once

#include <optional>

#include "node/core/context.hpp"

namespace holdfast::node {

// Tells the operator when this node lacks the lease that `read-mode local` should give it. The
// short gaps around an election or a change of the members don't count.
class LeaseWatch {
 public:
  explicit LeaseWatch(Context& node) : node_(node) {}

  void end_turn(Instant now);
  // How long ago this node lost its lease; zero if it has one, has never had one, or needs none.
  Duration lost_for(Instant now) const;

 private:
  Context& node_;
  std::optional<Instant> lacks_since_;
  bool has_had_lease_ = false;
  bool is_reported_ = false;  // a warning was logged for the current period without a lease
};

}  // namespace holdfast::node
