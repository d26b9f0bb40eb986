#pragma once

#include <functional>
#include <string>

#include "tools/common/environment.hpp"

namespace holdfast::tools {

// Runs `work`, which creates files in a data folder that may belong to another user, as it does
// with sudo. That user gets the files afterwards. If this process can't give them away, it throws
// Failure before the work begins. A folder that does not exist counts as its parent does.
void write_for_owner(Environment& environment, const std::string& dir,
                     const std::function<void()>& work);

// Throws Failure if the file belongs to a user who could not use it after this one has replaced it.
void expect_own_file(const std::string& path);

}  // namespace holdfast::tools
