// Each format is decoded by its own library. libarchive would read all five, but in Debian 12 and
// 13 it ignores gzip's checksum, and takes a damaged header of a later member for the file's end.

#include <bzlib.h>
#include <lz4frame.h>
#include <lzma.h>
#include <zlib.h>
#include <zstd.h>

#include <new>
#include <optional>
#include <string>

#include "tools/import/destination.hpp"
#include "tools/import/input.hpp"

namespace holdfast::tools::importing {
namespace {

// The result of one call to a decompression library. A call never goes past the end of a frame.
struct Decoded {
  std::size_t taken = 0;
  std::size_t written = 0;
  bool is_sound = true;
  bool ends_frame = false;
};

// Makes one decompression call for gzip, xz or bzip2, whose stream structs have the same fields.
template <class Stream, class Run>
Decoded decode_stream(Stream& stream, std::string_view in, std::span<char> out, const Run& run) {
  stream.next_in = reinterpret_cast<decltype(stream.next_out)>(const_cast<char*>(in.data()));
  stream.avail_in = static_cast<decltype(stream.avail_in)>(in.size());
  stream.next_out = reinterpret_cast<decltype(stream.next_out)>(out.data());
  stream.avail_out = static_cast<decltype(stream.avail_out)>(out.size());
  const auto [is_sound, ends_frame] = run();
  return {in.size() - stream.avail_in, out.size() - stream.avail_out, is_sound, ends_frame};
}

struct Gzip {
  static constexpr std::string_view kName = "gzip";
  Gzip() {
    constexpr int kWithGzipHeader = 16;
    if (inflateInit2(&stream, MAX_WBITS + kWithGzipHeader) != Z_OK) throw std::bad_alloc();
  }
  ~Gzip() { inflateEnd(&stream); }
  Decoded decode(std::string_view in, std::span<char> out) {
    return decode_stream(stream, in, out, [this] {
      const int code = inflate(&stream, Z_NO_FLUSH);
      return std::pair(code == Z_OK || code == Z_STREAM_END || code == Z_BUF_ERROR,
                       code == Z_STREAM_END);
    });
  }
  z_stream stream{};
};

struct Xz {
  static constexpr std::string_view kName = "xz";
  Xz() {
    if (lzma_stream_decoder(&stream, UINT64_MAX, 0) != LZMA_OK) throw std::bad_alloc();
  }
  ~Xz() { lzma_end(&stream); }
  Decoded decode(std::string_view in, std::span<char> out) {
    return decode_stream(stream, in, out, [this] {
      const lzma_ret code = lzma_code(&stream, LZMA_RUN);
      return std::pair(code == LZMA_OK || code == LZMA_STREAM_END || code == LZMA_BUF_ERROR,
                       code == LZMA_STREAM_END);
    });
  }
  lzma_stream stream{};
};

struct Bzip2 {
  static constexpr std::string_view kName = "bzip2";
  Bzip2() {
    if (BZ2_bzDecompressInit(&stream, 0, 0) != BZ_OK) throw std::bad_alloc();
  }
  ~Bzip2() { BZ2_bzDecompressEnd(&stream); }
  Decoded decode(std::string_view in, std::span<char> out) {
    return decode_stream(stream, in, out, [this] {
      const int code = BZ2_bzDecompress(&stream);
      return std::pair(code == BZ_OK || code == BZ_STREAM_END, code == BZ_STREAM_END);
    });
  }
  bz_stream stream{};
};

struct Zstd {
  static constexpr std::string_view kName = "zstd";
  Zstd() {
    if (context == nullptr) throw std::bad_alloc();
    // The files of `zstd --long` need a larger window than the default allows.
    ZSTD_DCtx_setParameter(context, ZSTD_d_windowLogMax,
                           ZSTD_dParam_getBounds(ZSTD_d_windowLogMax).upperBound);
  }
  ~Zstd() { ZSTD_freeDCtx(context); }
  Decoded decode(std::string_view in, std::span<char> out) const {
    ZSTD_inBuffer from{in.data(), in.size(), 0};
    ZSTD_outBuffer to{out.data(), out.size(), 0};
    const std::size_t code = ZSTD_decompressStream(context, &to, &from);
    return {from.pos, to.pos, ZSTD_isError(code) == 0, code == 0};
  }
  ZSTD_DCtx* context = ZSTD_createDCtx();
};

struct Lz4 {
  static constexpr std::string_view kName = "lz4";
  Lz4() {
    if (LZ4F_createDecompressionContext(&context, LZ4F_VERSION) != 0) throw std::bad_alloc();
  }
  ~Lz4() { LZ4F_freeDecompressionContext(context); }
  Decoded decode(std::string_view in, std::span<char> out) const {
    std::size_t taken = in.size();
    std::size_t written = out.size();
    const std::size_t code =
        LZ4F_decompress(context, out.data(), &written, in.data(), &taken, nullptr);
    return {taken, written, LZ4F_isError(code) == 0, code == 0};
  }
  LZ4F_dctx* context = nullptr;
};

// Decodes concatenated frames, as the command-line tools for these formats do.
template <class Codec>
class Decompressor : public ByteSource {
 public:
  explicit Decompressor(Input& input) : input_(input) {}

  std::size_t read(std::span<char> bytes) override {
    for (;;) {
      const std::string_view in = input_.peek();
      if (!codec_) {
        if (in.empty()) return 0;
        if (in[0] == '\0') {  // padding
          input_.skip(1);
          continue;
        }
        codec_.emplace();
      }
      const Decoded decoded = codec_->decode(in, bytes);
      if (!decoded.is_sound) throw DamagedInput(describe("is damaged after"));
      input_.skip(decoded.taken);
      if (decoded.ends_frame) codec_.reset();
      if (decoded.written > 0) return decoded.written;
      if (in.empty() && codec_) throw TruncatedInput(describe("is cut off at"));
    }
  }

 private:
  std::string describe(const std::string& trouble) const {
    return "the " + std::string(Codec::kName) + " file " + trouble + " offset " +
           std::to_string(input_.offset());
  }

  Input& input_;
  std::optional<Codec> codec_;  // nullopt between two frames
};

}  // namespace

std::unique_ptr<ByteSource> decompressed(Input& input) {
  if (input.starts_with("\x1f\x8b")) return std::make_unique<Decompressor<Gzip>>(input);
  if (input.starts_with("\xfd\x37zXZ")) return std::make_unique<Decompressor<Xz>>(input);
  if (input.starts_with("BZh")) return std::make_unique<Decompressor<Bzip2>>(input);
  if (input.starts_with("\x04\x22\x4d\x18")) return std::make_unique<Decompressor<Lz4>>(input);
  // The second magic number is that of a skippable frame, with which pzstd's output begins.
  if (input.starts_with("\x28\xb5\x2f\xfd") || input.starts_with("\x50\x2a\x4d\x18")) {
    return std::make_unique<Decompressor<Zstd>>(input);
  }
  return nullptr;
}

}  // namespace holdfast::tools::importing
