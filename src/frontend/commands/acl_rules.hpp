#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "kv/acl/user.hpp"
#include "kv/core/reply.hpp"

namespace holdfast::frontend {

// Validates the ACL SETUSER rules in `args` for `user`, and returns them in a form that all
// replicas accept. `version` is the version of the rules for log entries. Command names are checked
// here and not by the replicas, which may each know different commands.
std::expected<std::vector<std::string>, kv::Reply> rules_for_log(kv::Args args, kv::User user,
                                                                 std::uint32_t version);

}  // namespace holdfast::frontend
