#pragma once

#include <string>

#include "node/core/context.hpp"

namespace holdfast::node {

// Creates the ACL user `rescue` from the setting rescue-password, so that whoever can change this
// node's settings can log in. The user is written only at startup and when the password changes.
// Otherwise nodes with different passwords would keep overwriting each other's, and a deleted user
// would come back at once.
class RescueUser {
 public:
  explicit RescueUser(Context& node);

 private:
  void write_missing();

  Context& node_;
  const OwnWrites::TopicId topic_;
  std::string written_password_;
};

}  // namespace holdfast::node
