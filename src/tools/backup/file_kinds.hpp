#pragma once

#include <string>

#include "tools/common/environment.hpp"

// Errors for a user who has passed the wrong kind of file. They say what it is and how to use it.
namespace holdfast::tools {

// Throws Failure if the file starts like another known format. Does not throw for a file that may
// be a damaged backup.
void refuse_other_file(storage::File& file, const std::string& name);

// For commands that accept an archive or a data folder. Call this after finding that `path` is not
// an archive. Throws Failure if it can't be a data folder either, because it is a file or a bucket
// URL. If the file is a backup, the message ends with `advice`.
void refuse_other_than_folder(Environment& environment, const std::string& path,
                              const std::string& advice);

}  // namespace holdfast::tools
