#include "base/checksum.hpp"

#include <xxhash.h>

#include <memory>
#include <new>

// This header redirects the calls below to functions that use the widest vector instructions of
// the processor. The result is the same, and takes a quarter of the time for long inputs.
#ifdef HOLDFAST_XXHASH_DISPATCH
#include <xxh_x86dispatch.h>
#endif

namespace holdfast {

std::uint64_t checksum(std::string_view bytes, std::uint64_t seed) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

std::uint64_t checksum_of_parts(std::span<const std::string_view> parts, std::uint64_t seed) {
  const std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> state(XXH3_createState(),
                                                                       XXH3_freeState);
  if (!state) throw std::bad_alloc();
  XXH3_64bits_reset_withSeed(state.get(), seed);
  for (const std::string_view part : parts)
    XXH3_64bits_update(state.get(), part.data(), part.size());
  return XXH3_64bits_digest(state.get());
}

}  // namespace holdfast
