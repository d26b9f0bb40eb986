#pragma once

#include <string>

#include "cli/import/key_reader.hpp"

namespace holdfast::cli::importing {

// Says how a key of the source differs from that of the cluster, or returns an empty string. The
// expiries may differ by `tolerance_ms`. Encodings don't count, and neither does what Redis does
// not send to its own replicas: the times and counts of deliveries, and idle consumers.
std::string difference_of(const DumpedKey& source, const DumpedKey& cluster,
                          std::uint64_t tolerance_ms);

}  // namespace holdfast::cli::importing
