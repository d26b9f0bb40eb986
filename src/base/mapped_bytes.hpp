#pragma once

#include <atomic>
#include <cstddef>

namespace holdfast {

// The total size of all PageBuffers in this process. Their memory comes directly from the operating
// system, so it is missing from the allocator's statistics.
inline constinit std::atomic<std::size_t> mapped_bytes{0};

}  // namespace holdfast
