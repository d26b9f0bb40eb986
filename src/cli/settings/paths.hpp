#pragma once

#include <filesystem>
#include <string>

#include "cli/settings/values.hpp"

namespace holdfast::cli {

// Returns the path that the text names, or throws BadValue.
//
// A leading ~, ~USER or $VARIABLE is expanded, unless the path as it is written holds data:
// released versions took it literally. A relative path counts from the current folder. If nothing
// is there, but in `file_folder`, the folder of the configuration file that has this text, that one
// is used.
std::string read_path(const std::string& text, const std::filesystem::path& file_folder,
                      Remarks& remarks);

}  // namespace holdfast::cli
