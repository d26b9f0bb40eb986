#pragma once

namespace holdfast::node {

// The reason why a node has stopped. The values are the exit codes of `holdfast server`.
enum class Exit : int {
  kClean = 0,
  kFailed = 1,       // it could not start, for example because an address is in use
  kUsage = 2,        // the command line or a setting is wrong
  kDamaged = 3,      // its data is damaged or lost
  kDiskFailed = 4,   // a disk operation failed while it ran
  kSafetyFault = 5,  // it found that a safety property of Raft is violated
};

}  // namespace holdfast::node
