#pragma once

#include <string>

namespace holdfast {

// The absolute paths of the folder `tests`, and of the program `holdfast` of this build.
std::string tests_folder();
std::string tested_binary();

}  // namespace holdfast
