#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "kv/acl/user.hpp"
#include "kv/core/reply.hpp"

namespace holdfast::frontend {

// Validates the ACL rules (`args`) of an ACL SETUSER for `user`, and returns them in the form for
// the Raft log. Command names are checked before logging, because replicas may each know different
// commands.
std::expected<std::vector<std::string>, kv::Reply> rules_for_log(kv::Args args, kv::User user);

}  // namespace holdfast::frontend
