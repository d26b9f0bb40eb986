#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

struct ZSTD_CCtx_s;

namespace holdfast::storage {

// Compresses data with zstd, at a fast level because snapshots are made while the node serves
// clients.
class Compressor {
 public:
  Compressor();

  // Compresses `bytes` and appends the result to `out`.
  void append(std::string& out, std::string_view bytes);

 private:
  struct Free {
    void operator()(ZSTD_CCtx_s* context) const;
  };
  std::unique_ptr<ZSTD_CCtx_s, Free> context_;
  std::size_t misses_ = 0;  // pieces in a row that shrank by less than a sixteenth
};

// Appends a zstd frame that holds `bytes` as they are, so that its size is known in advance.
// REQUIRES: there are between 1 and 2^32 - 1 bytes.
void append_uncompressed(std::string& out, std::string_view bytes);
std::size_t uncompressed_frame_bytes(std::size_t bytes);

// Decompresses the output of a Compressor for `size` bytes. Returns nothing if `compressed` is
// damaged or has another size. Allocates memory only if the size stored in `compressed` is `size`
// too.
std::optional<std::string> decompress(std::string_view compressed, std::size_t size);

}  // namespace holdfast::storage
