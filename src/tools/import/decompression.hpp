#pragma once

#include <memory>

#include "tools/import/input.hpp"

namespace holdfast::tools::importing {

// Returns the decompressed bytes of the input, or null if it does not begin like a file of gzip,
// zstd, xz, bzip2 or lz4. The source throws CutOff or Failure if the input is not sound.
std::unique_ptr<ByteSource> decompressed(Input& input);

}  // namespace holdfast::tools::importing
