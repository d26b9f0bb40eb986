#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/common/values.hpp"

namespace holdfast::cli {

using tools::BadValue;
using tools::BareTime;
using tools::read_choice;
using tools::read_number;
using tools::read_size;
using tools::read_switch;
using tools::read_time;
using tools::Remarks;
using tools::shown;
using tools::size_as_text;
using tools::time_as_text;

// Returns the path that the text names, or throws BadValue.
//
// A leading ~, ~USER or $VARIABLE is expanded, unless the path as it is written holds data:
// released versions took it literally. A relative path counts from the current folder. If nothing
// is there, but in `file_folder`, the folder of the configuration file that has this text, that one
// is used.
std::string read_path(const std::string& text, const std::filesystem::path& file_folder,
                      Remarks& remarks);

// Returns the one of `names` that somebody probably meant who typed `name`: one that is spelled
// almost alike, or one that has this name in Redis.
std::optional<std::string> probably_meant(std::string_view name,
                                          const std::vector<std::string>& names);

}  // namespace holdfast::cli
