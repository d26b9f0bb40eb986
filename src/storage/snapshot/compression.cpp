#include "storage/snapshot/compression.hpp"

#include <zstd.h>

#include <new>

#include "base/check.hpp"
#include "base/codec.hpp"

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

// zstd has no call that writes such a frame. Its format is in RFC 8878, sections 3.1.1.1
// and 3.1.1.2.
void append_uncompressed(std::string& out, std::string_view bytes) {
  constexpr std::uint8_t kSingleSegmentWithLongSize = 0xA0;
  Writer writer(out);
  writer.reserve(uncompressed_frame_bytes(bytes.size()));
  writer.put(std::uint32_t{ZSTD_MAGICNUMBER});
  writer.put(kSingleSegmentWithLongSize);
  writer.put(static_cast<std::uint32_t>(bytes.size()));
  while (!bytes.empty()) {
    const std::string_view block = bytes.substr(0, ZSTD_BLOCKSIZE_MAX);
    bytes.remove_prefix(block.size());
    const std::size_t head = (block.size() << 3) | (bytes.empty() ? 1 : 0);  // 1: the last block
    writer.put(static_cast<std::uint16_t>(head));
    writer.put(static_cast<std::uint8_t>(head >> 16));
    writer.put_raw(block);
  }
}

std::size_t uncompressed_frame_bytes(std::size_t bytes) {
  constexpr std::size_t kFrameHeadBytes = 9, kRawBlockHeadBytes = 3;
  const std::size_t blocks = (bytes + ZSTD_BLOCKSIZE_MAX - 1) / ZSTD_BLOCKSIZE_MAX;
  return kFrameHeadBytes + blocks * kRawBlockHeadBytes + bytes;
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
