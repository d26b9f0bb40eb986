#pragma once

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "wire/messages.hpp"

namespace holdfast::wire {

// An encoded message between nodes. On a connection, each side first sends a hello. Then the side
// that opened the connection sends frames.
//
//   hello:  "HOLDFAST", u16 version, u32 length, u64 checksum, then `length` bytes:
//           the other fields of Hello, in the order in which they are declared. Newer versions of
//           Holdfast may add fields at the end, which older ones ignore
//   frame:  u32 length of the fields
//           u32 length of the payloads
//           u32 checksum of these two lengths
//           u64 checksum of the fields
//           the fields: u8 type, then the fields of the message, with the length and the checksum
//           of each payload
//           the payloads, one after another
//
// In every version of the protocol, a hello begins with the magic and the version, so that a node
// can log that a peer runs another version. Checksums are XXH3; that of the fields is seeded with
// the two lengths.
struct Frame {
  std::string head;               // the lengths, the checksums and the fields
  std::vector<Payload> payloads;  // shared with the message, not copied

  std::size_t size() const;
  std::string flatten() const;  // the whole frame in one string
};

Frame encode(const PeerMessage& message);
std::string encode(const Hello& hello);

enum class FrameError : std::uint8_t {
  kNotAPeer,      // the first bytes are not a hello
  kOtherVersion,  // the peer speaks another version of this protocol
  kTooLong,       // a frame is longer than the limit
  kDamaged,       // a checksum is wrong
  kMalformed,     // the checksums are correct, but the content is invalid
};
std::string to_string(FrameError error);

// Decodes the bytes that a peer sends: first its hello, then messages. The bytes may arrive in
// chunks of any size. After an error, next() returns the same error again. The memory for a long
// frame grows with the bytes that have arrived: at most twice their size, or 1 MiB, whatever length
// the frame announces.
class FrameReader {
 public:
  explicit FrameReader(std::size_t frame_bytes_max) : frame_bytes_max_(frame_bytes_max) {}

  void feed(std::string_view bytes);
  // True if the next bytes are long payloads. The caller may then use read_payloads() instead of
  // feed(), which saves a copy.
  bool awaits_payloads() const { return partial_ && partial_->payloads.size() < partial_->size; }
  // Calls `read` with a buffer for the next bytes of the payloads. `read` fills the buffer from its
  // beginning and returns the number of bytes. REQUIRES: awaits_payloads().
  template <std::invocable<std::span<char>> Read>
  void read_payloads(const Read& read) {
    std::string& payloads = partial_->payloads;
    const std::size_t before = payloads.size();
    reserve_payloads(before + 1);
    payloads.resize_and_overwrite(std::min(payloads.capacity(), partial_->size),
                                  [&](char* bytes, std::size_t size) {
                                    return before + read(std::span(bytes, size).subspan(before));
                                  });
  }
  using Item = std::variant<Hello, PeerMessage>;
  // Returns the next hello or message, or nothing if more bytes are needed.
  std::expected<std::optional<Item>, FrameError> next();

 private:
  // A frame with long payloads that is complete except for them.
  struct PartialFrame {
    std::string fields;
    std::size_t size = 0;  // of all payloads together
    std::string payloads;  // the bytes that have arrived
  };

  std::expected<std::optional<Item>, FrameError> next_hello();
  std::expected<std::optional<Item>, FrameError> next_message();
  std::expected<std::optional<Item>, FrameError> next_partial();
  void begin_partial(std::string_view fields, std::string_view payloads, std::size_t size);
  void reserve_payloads(std::size_t size);
  void consume(std::size_t size);

  std::size_t frame_bytes_max_;
  bool hello_received_ = false;
  std::string buffer_;
  std::size_t read_ = 0;  // bytes of buffer_ that were decoded
  std::optional<FrameError> error_;
  std::optional<PartialFrame> partial_;  // while it lacks bytes, buffer_ is empty
};

}  // namespace holdfast::wire
