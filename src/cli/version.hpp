#pragma once

#include <string>

namespace holdfast::cli {

// The commit that the program was built from, or "unknown". cmake/Commit.cmake writes the
// definition.
const char* commit();

// Returns the text that `holdfast --version` prints.
std::string version_text();

}  // namespace holdfast::cli
