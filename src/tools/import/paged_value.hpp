#pragma once

#include <optional>
#include <string>

#include "tools/common/environment.hpp"

namespace holdfast::tools::importing {

// Whether a Holdfast node has rejected a read for the size of its reply, its work or its memory.
bool is_too_large(const resp::Value& reply);

// Reads a value page by page because it is too large for DUMP, and returns it as a DUMP payload, or
// nullopt if the key does not exist. The read is not atomic, so concurrent writes may show in part.
// Throws Failure if the server rejects a command.
std::optional<std::string> dump_in_pages(Link& server, const std::string& key,
                                         std::uint64_t now_ms);

}  // namespace holdfast::tools::importing
