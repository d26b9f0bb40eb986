#include "base/checksum.hpp"

#include <xxhash.h>

// This header redirects the call below to a function that uses the widest vector instructions of
// the processor. The result is the same, and takes a quarter of the time for long inputs.
#ifdef HOLDFAST_XXHASH_DISPATCH
#include <xxh_x86dispatch.h>
#endif

namespace holdfast {

std::uint64_t checksum(std::string_view bytes, std::uint64_t seed) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

}  // namespace holdfast
