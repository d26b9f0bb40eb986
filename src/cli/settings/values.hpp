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
// A leading ~, ~USER or $VARIABLE is expanded. Earlier releases did not do that, and may have
// created a folder literally named "~". So a path that already holds data is left unexpanded.
//
// A relative path is resolved against the current directory. If it exists only in `file_folder`,
// the directory of the configuration file, it is resolved against that directory.
std::string read_path(const std::string& text, const std::filesystem::path& file_folder,
                      Remarks& remarks);

// Returns the entry of `names` that the user probably meant by the unknown `name`. That is either a
// similar spelling, or our equivalent of a Redis setting, such as "password" for "requirepass".
std::optional<std::string> probably_meant(std::string_view name,
                                          const std::vector<std::string>& names);

}  // namespace holdfast::cli
