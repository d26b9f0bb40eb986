#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "kv/acl/user.hpp"
#include "kv/core/reply.hpp"

namespace holdfast::frontend {

// Checks the rules of ACL SETUSER for this user, and returns them in a form that all replicas take
// under the rules for log entries `version`. Replicas don't check the names of commands, because
// they may know different ones.
std::expected<std::vector<std::string>, kv::Reply> rules_for_log(kv::Args args, kv::User user,
                                                                 std::uint32_t version);

}  // namespace holdfast::frontend
