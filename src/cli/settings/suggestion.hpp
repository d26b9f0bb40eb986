#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::cli {

// Returns the one of `names` that somebody probably meant who typed `name`: one that is spelled
// almost alike, or one that has this name in Redis.
std::optional<std::string> probably_meant(std::string_view name,
                                          const std::vector<std::string>& names);

}  // namespace holdfast::cli
