#pragma once

#include <optional>
#include <string>

#include "tools/common/environment.hpp"

namespace holdfast::tools::importing {

// Whether a node of Holdfast has refused a read because of its limit for replies or for work.
bool is_too_large(const resp::Value& reply);

// Reads a value that is too large for DUMP with many commands, and returns it as a payload of DUMP.
// Returns nullopt if there is no such key. A value that changes meanwhile gives a mixture of its
// versions. Throws Failure if the server refuses a command.
std::optional<std::string> dump_in_pages(Link& server, const std::string& key,
                                         std::uint64_t now_ms);

}  // namespace holdfast::tools::importing
