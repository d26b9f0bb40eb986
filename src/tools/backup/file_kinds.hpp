#pragma once

#include <string>

#include "tools/common/environment.hpp"

// Errors for a file of the wrong kind. Each message says what the file is and how to use it.
namespace holdfast::tools {

// Throws Failure if the file starts like another known format. Does not throw for a file that may
// be a damaged backup.
void refuse_other_file(storage::File& file, const std::string& name);

// Throws Failure if `path` is a file or a bucket URL, and so can't be a data folder. If the file is
// a backup, the message ends with `advice`. Commands that take either an archive or a data folder
// call this once they know that `path` is not an archive.
void refuse_other_than_folder(Environment& environment, const std::string& path,
                              const std::string& advice);

}  // namespace holdfast::tools
