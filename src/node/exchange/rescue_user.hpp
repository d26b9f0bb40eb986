#pragma once

#include <string>

#include "node/core/context.hpp"

namespace holdfast::node {

// Creates the ACL user `rescue` from the setting rescue-password, so that whoever can change this
// node's settings can log in. It does so once per start and per new password, so nodes with
// different passwords don't compete, and the user can be deleted before the setting is removed.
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
