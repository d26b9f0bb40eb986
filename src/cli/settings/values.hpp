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
// A leading ~, ~USER or $VARIABLE is expanded, unless the literal path holds data, because earlier
// releases did not expand it. A relative path is resolved against the current directory, unless it
// exists only in `file_folder`, the directory of the configuration file.
std::string read_path(const std::string& text, const std::filesystem::path& file_folder,
                      Remarks& remarks);

// Suggests an entry of `names` for the unknown `name`: one with a similar spelling, or the setting
// that Redis calls `name`.
std::optional<std::string> probably_meant(std::string_view name,
                                          const std::vector<std::string>& names);

}  // namespace holdfast::cli
