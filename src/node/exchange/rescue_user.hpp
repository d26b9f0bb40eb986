#pragma once

#include <string>

#include "node/core/context.hpp"

namespace holdfast::node {

// Creates the ACL user `rescue` from the setting rescue-password, so that whoever can change this
// node's settings can log in. The user is written only at startup and when the setting changes. If
// nodes enforced the setting all the time, they would keep overwriting each other's passwords, and
// the user could not be deleted.
class RescueUser {
 public:
  RescueUser(Context& node, frontend::AuditLog& audit);

 private:
  void write_missing();

  Context& node_;
  frontend::AuditLog& audit_;
  const OwnWrites::TopicId topic_;
  std::string written_password_;
};

}  // namespace holdfast::node
