#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "kv/acl/user.hpp"
#include "kv/core/reply.hpp"

namespace holdfast::frontend {

// Validates `args`, the rules of an ACL SETUSER for `user`, and returns them in the form for the
// log. Command names are checked here, before logging, because replicas may each know different
// commands. `version` tells which features of the log are enabled (see kv::has()).
std::expected<std::vector<std::string>, kv::Reply> rules_for_log(kv::Args args, kv::User user,
                                                                 std::uint32_t version);

}  // namespace holdfast::frontend
