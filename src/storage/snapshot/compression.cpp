#include "storage/snapshot/compression.hpp"

#include <zstd.h>

#include <new>

#include "base/check.hpp"

namespace holdfast::storage {

namespace {

// A fast level of zstd. Compared with level 1, it handles data that hardly shrinks more than ten
// times as fast; other data becomes up to 50% larger than with level 1. While clients write,
// processor time is scarcer than disk space.
constexpr int kLevel = -1;

// The search for matches is half of the CPU time of a snapshot, also if the values are compressed
// or encrypted already. So after many pieces that hardly shrank, only a sample is searched.
constexpr std::size_t kMissesMax = 32;
constexpr std::size_t kSampleInterval = 8;
constexpr std::size_t kTellingBytes = 4096;  // shorter text may not shrink either

}  // namespace

void Compressor::Free::operator()(ZSTD_CCtx_s* context) const {
  ZSTD_freeCCtx(context);
}

Compressor::Compressor() : context_(ZSTD_createCCtx()) {
  if (!context_) throw std::bad_alloc();
}

void Compressor::append(std::string& out, std::string_view bytes) {
  const std::size_t before = out.size();
  const std::size_t room = before + ZSTD_compressBound(bytes.size());
  const bool searches = misses_ < kMissesMax || misses_ % kSampleInterval == 0;
  std::size_t result = 0;  // the compressed size, or an error code
  out.resize_and_overwrite(room, [&](char* to, std::size_t) {
    result = ZSTD_compressCCtx(context_.get(), to + before, room - before, bytes.data(),
                               bytes.size(), searches ? kLevel : ZSTD_minCLevel());
    return ZSTD_isError(result) ? before : before + result;
  });
  CHECK_MSG(!ZSTD_isError(result), ZSTD_getErrorName(result));
  const bool is_miss = bytes.size() >= kTellingBytes && result > bytes.size() - bytes.size() / 16;
  misses_ = is_miss ? misses_ + 1 : 0;
}

std::optional<std::string> decompress(std::string_view compressed, std::size_t size) {
  if (ZSTD_getFrameContentSize(compressed.data(), compressed.size()) != size) return {};
  std::string bytes;
  bool whole = false;
  bytes.resize_and_overwrite(size, [&](char* to, std::size_t) {
    whole = ZSTD_decompress(to, size, compressed.data(), compressed.size()) == size;
    return size;
  });
  if (!whole) return {};
  return bytes;
}

}  // namespace holdfast::storage
