#pragma once

#include <string>

#include "tools/import/key_reader.hpp"

namespace holdfast::tools::importing {

// Says how a key of the source differs from that of the cluster, or returns an empty string. The
// expiries may differ by `tolerance_ms`. Encodings don't count, and neither does what Redis does
// not send to its own replicas: the times and counts of deliveries, and idle consumers.
std::string difference_of(const DumpedKey& source, const DumpedKey& cluster,
                          std::uint64_t tolerance_ms, std::uint64_t now_ms);

}  // namespace holdfast::tools::importing
