#pragma once

#include <optional>
#include <string_view>
#include <vector>

namespace holdfast::frontend {

// The names of the commands of Redis and Valkey, whether Holdfast has them or not. A client that
// asks for one of the missing commands is worth a line in the log; one that sends nonsense is not.

// Finds a command, or a subcommand of a container such as CLIENT, without regard to case. Returns
// its full name, for example "lpush" or "client|pause", or an empty string if there is none.
std::string_view find_redis_command(std::string_view name,
                                    std::optional<std::string_view> subcommand = {});
// The commands that Holdfast does not have, sorted by name.
std::vector<std::string_view> missing_redis_commands();

}  // namespace holdfast::frontend
