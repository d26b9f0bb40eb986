#pragma once

#include <string>

namespace holdfast {

// The version of Holdfast, such as "0.3.0". CMakeLists.txt sets it.
std::string version_number();

// The version of Redis that Holdfast is compatible with. Clients choose their features by it.
inline constexpr const char* kRedisVersion = "7.4.0";
inline constexpr int kRedisVersionNumber = 0x070400;

}  // namespace holdfast
