#pragma once

#include <string>

#include "tools/common/environment.hpp"

// Errors for a user who has passed the wrong kind of file. They say what it is and how to use it.
namespace holdfast::tools {

// Throws Failure if the file starts like another known format. Does not throw for a file that may
// be a damaged backup.
void refuse_other_file(storage::File& file, const std::string& name);

// For commands that need an archive or a data folder. Throws Failure if the path is a file, or
// leads to nothing in a bucket. `advice` says what to do with a backup.
// REQUIRES: the path is no archive.
void refuse_other_than_folder(Environment& environment, const std::string& path,
                              const std::string& advice);

}  // namespace holdfast::tools
