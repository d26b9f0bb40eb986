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
// A leading ~, ~USER or $VARIABLE is expanded, unless the unexpanded path already holds data: a
// node that has stored its data in a folder literally named "~" must still find it.
//
// A relative path normally starts at the current directory. The exception is a path that exists
// only under `file_folder`, the directory of the configuration file.
std::string read_path(const std::string& text, const std::filesystem::path& file_folder,
                      Remarks& remarks);

// Returns the entry of `names` that the user probably meant by the unknown `name`. That is either a
// similar spelling, or our equivalent of a Redis setting, such as "password" for "requirepass".
std::optional<std::string> probably_meant(std::string_view name,
                                          const std::vector<std::string>& names);

}  // namespace holdfast::cli
