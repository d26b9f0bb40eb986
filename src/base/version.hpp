#pragma once

#include <cstdint>
#include <string>

namespace holdfast {

// The version of Holdfast, such as "0.3.0". CMakeLists.txt sets it.
std::string version_number();

// Nodes and tools work with release 0.7.0 and later ones, which know this version of the rules for
// log entries. They refuse an older node, and end their message with kHowToUpgrade.
inline constexpr std::uint32_t kOldestServedRules = 9;
inline constexpr const char* kHowToUpgrade =
    "Upgrade the nodes one by one to 0.7.0 first, and wait until its rules 9 are in force. Or stop "
    "all nodes, and start them with this version";

constexpr bool are_served(std::uint64_t version) {
  return version >= kOldestServedRules;
}

// The version of Redis that Holdfast is compatible with. Clients choose their features by it.
inline constexpr const char* kRedisVersion = "7.4.0";
inline constexpr int kRedisVersionNumber = 0x070400;

}  // namespace holdfast
