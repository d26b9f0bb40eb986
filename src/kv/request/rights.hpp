#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "kv/acl/users.hpp"
#include "kv/core/call.hpp"
#include "kv/core/reply.hpp"

namespace holdfast::kv {

// The error for a client whose user may not execute a command.
Reply no_permission(const Denial& denial, std::string_view user);
// The text of no_permission() without the error code.
std::string refusal_text(const Denial& denial, std::string_view user);

// Checks a request against its user's ACL as of the request's position in the log. The node that
// received the request has checked it too, but may have had a stale ACL.
//
// If the request is denied, returns the error reply. Otherwise returns the user against whom the
// commands of its scripts must be checked, or null if the user has all rights.
std::expected<const User*, Reply> check_rights(const Users& users, const Call& request,
                                               std::uint32_t rules = kRules);

}  // namespace holdfast::kv
