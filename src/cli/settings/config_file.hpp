#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace holdfast::cli {

// One setting of a configuration file.
struct FileEntry {
  enum class Form : std::uint8_t {
    kText,      // in quotes
    kUnquoted,  // a number, true or false
    kList,      // an array, or the table [cluster]; `text` has its items, with commas between them
    kOther,
  };

  std::string name;
  std::string text;
  Form form = Form::kText;
  std::uint32_t line = 0;
};

// Returns the settings of a TOML file in the order of their lines. Throws BadValue if the file
// can't be read, is not TOML, or has a setting that is not in `names`. The message gives the path
// and the line number, but never the line's text, which may contain a password.
std::vector<FileEntry> read_config_file(const std::string& path,
                                        const std::vector<std::string>& names);

}  // namespace holdfast::cli
