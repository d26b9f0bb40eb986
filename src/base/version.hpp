#pragma once

#include <string>

namespace holdfast {

// The version of Holdfast, such as "0.3.0". CMakeLists.txt sets it.
std::string version_number();

}  // namespace holdfast
