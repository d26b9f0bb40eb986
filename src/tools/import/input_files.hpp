#pragma once

#include <string>
#include <vector>

#include "tools/import/input.hpp"

namespace holdfast::tools::importing {

struct InputFile {
  std::string name;  // empty if it is the only one
  File file;
  bool is_named_rdb = false;  // so it must not be empty
};

// Opens a file, or the files of an append-only folder of Redis 7 in their order. `path` may name
// the folder, its manifest, or the server's folder above it. All are opened at once, because a
// running server may delete them. Throws Failure.
std::vector<InputFile> open_input_files(Environment& environment, const std::string& path);

// Throws Failure if the input begins like something that can't be imported, and says what it is.
void refuse_other_formats(Input& input);

}  // namespace holdfast::tools::importing
