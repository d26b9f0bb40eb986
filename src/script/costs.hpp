#pragma once

#include <cstddef>
#include <cstdint>

// The costs of the interpreter's operations under Rules::kRealCost, in nanoseconds on a typical
// processor. They decide at which instruction a script is stopped, so changing one needs a new
// version of the rules for log entries. The same holds for the tables in instructions.cpp and
// function_costs.cpp. bench/work compares all these costs with measured times.

namespace holdfast::script::cost {

// A cost that grows linearly with a number of units, such as bytes. Both fields are nanoseconds.
struct Rate {
  std::int64_t fixed;
  std::int64_t per_64_units;

  constexpr std::int64_t operator()(std::size_t units) const {
    return fixed + static_cast<std::int64_t>(units) * per_64_units / 64;
  }
};

// The extra cost of cache misses for one random access to a structure of this size.
constexpr std::int64_t cache_miss(std::size_t bytes) {
  if (bytes <= 512 << 10) return 0;
  if (bytes <= 4 << 20) return 5;
  if (bytes <= 16 << 20) return 25;
  return bytes <= 64 << 20 ? 45 : 60;
}

// Running a script
inline constexpr Rate kRun = {400, 1};          // units: bytes of the Arena::Image that is restored
inline constexpr Rate kCommand = {40, 64 * 6};  // units: arguments; excludes the command's own work
inline constexpr std::int64_t kReplyElement = 22;
inline constexpr Rate kResultElement = {45, 16};  // units: bytes
inline constexpr Rate kLogLine = {20, 4};

// Memory
inline constexpr std::int64_t kAllocation = 10;
inline constexpr Rate kFreshMemory = {0, 24};  // units: bytes newly taken from the operating system
inline constexpr Rate kCopy = {2, 2};
inline constexpr std::int64_t kCollectedBlock = 12;  // per block, in each garbage collection
inline constexpr Rate kCollectedSlots = {100, 4};    // units: bytes of tables and stacks

// Tables
inline constexpr std::int64_t kElementRead = 5;
inline constexpr std::int64_t kElementWrite = 7;
inline constexpr Rate kLength = {2, 64};  // units: steps of the binary search for `#t`
inline constexpr Rate kNext = {14, 36};   // units: empty slots that next() skips
// A rehash costs kRehashedArray if it resizes the table's array part, and otherwise kCountedArray.
// The units are array slots.
inline constexpr Rate kCountedArray = {20, 32};
inline constexpr Rate kRehashedArray = {20, 64 * 2};
inline constexpr std::int64_t kRehashedNode = 18;
inline constexpr std::int64_t kMetamethod = 8;

// Calls
inline constexpr std::int64_t kCallFromC = 20;
inline constexpr std::int64_t kProtectedCall = 20;
inline constexpr std::int64_t kError = 80;
inline constexpr std::int64_t kComparison = 12;  // one comparison in table.sort

// Strings
inline constexpr Rate kShortString = {9, 90};
inline constexpr Rate kLongString = {40, 7};
inline constexpr Rate kNewString = {15, 4};
inline constexpr std::int64_t kStringInChain = 3;
inline constexpr Rate kCompareStrings = {10, 2};
inline constexpr Rate kAddToBuffer = {10, 4};
inline constexpr Rate kReplacement = {3, 64};
inline constexpr Rate kSearch = {10, 30};
inline constexpr Rate kSha1 = {350, 64 * 7};
inline constexpr std::int64_t kPatternStep = 7;
inline constexpr std::int64_t kPatternClass = 5;
inline constexpr Rate kPatternScan = {0, 64 * 2};
inline constexpr Rate kPatternAny = {0, 80};
inline constexpr Rate kByteScan = {0, 100};

// Numbers
inline constexpr std::int64_t kIntegerText = 34;
inline constexpr std::int64_t kFractionText = 100;
inline constexpr std::int64_t kShortestText = 220;
inline constexpr Rate kPrint = {95, 64};                // units: characters
inline constexpr Rate kPrintFraction = {130, 64 * 19};  // units: characters
inline constexpr Rate kReadNumber = {25, 64 * 4};
inline constexpr Rate kSkipDigits = {0, 44};
inline constexpr Rate kRemainder = {5, 64 * 2};  // units: bits of the quotient

// Math functions, which are correctly rounded so that all machines get the same results
inline constexpr std::int64_t kAcos = 3300;
inline constexpr std::int64_t kAsin = 100;
inline constexpr std::int64_t kAtan = 2700;
inline constexpr std::int64_t kAtan2 = 2600;
inline constexpr std::int64_t kCos = 170;
inline constexpr std::int64_t kCosh = 1350;
inline constexpr std::int64_t kExp = 1000;
inline constexpr std::int64_t kLog = 1500;
inline constexpr std::int64_t kLog10 = 3000;
inline constexpr std::int64_t kSin = 170;
inline constexpr std::int64_t kSinh = 1250;
inline constexpr std::int64_t kTan = 1300;
inline constexpr std::int64_t kTanh = 1400;
inline constexpr std::int64_t kPow = 3000;

// The next three constants apply only under Rules::kSearches and later versions.
inline constexpr std::size_t kFreeLinks = 8;  // a lookup skips this many colliding keys at no cost
// The cost of walking a linked list; each node is one unit. In a hash table's collision chain, the
// first kFreeLinks nodes don't count.
inline constexpr Rate kChain = {0, 96};
inline constexpr Rate kStackSlots = {0, 24};

// These apply only under Rules::kHiddenSearches and later versions.
inline constexpr std::size_t kFreeLocals = 32;  // a search for a variable passes so many at no cost
inline constexpr Rate kLocals = {0, 64};        // units: the other local variables that it passes
// To name a value in an error, Lua traces the code up to the error. The units are instructions.
inline constexpr Rate kTracedCode = {0, 64 * 5};
// The compiler may take this long for a new script. The units are bytes of its source.
inline constexpr Rate kCompilingMax = {50'000'000, 64 * 256};

// Parsing and writing Lua source, JSON and binary formats
inline constexpr Rate kSource = {200, 64 * 5};
inline constexpr std::int64_t kToken = 26;
inline constexpr Rate kJsonText = {30, 170};
inline constexpr Rate kJsonString = {5, 160};
inline constexpr std::int64_t kJsonValue = 7;
inline constexpr std::int64_t kPackedValue = 12;
inline constexpr std::int64_t kStructOption = 18;

}  // namespace holdfast::script::cost
