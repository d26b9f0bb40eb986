#include "wire/frame.hpp"

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "base/codec.hpp"
#include "base/reserve.hpp"
#include "base/version.hpp"
#include "wire/fields.hpp"
#include "wire/message_codec.hpp"

namespace holdfast::wire {

namespace {

constexpr std::string_view kMagic = "HOLDFAST";
constexpr std::size_t kHelloHead = 8 + 2 + 4 + 8;
constexpr std::size_t kHelloBytesMax = 2048;
constexpr std::size_t kFrameHead = 4 + 4 + 4 + 8;
constexpr std::size_t kReadBufferKept = 1 << 20;

// If the payloads of a frame have at least this many bytes, they are received into a string of
// their own, which the message can keep without a copy.
constexpr std::size_t kLongPayloadBytes = 64 << 10;
constexpr std::size_t kReservedAhead = 1 << 20;

// The checksum of the two lengths at the front of a frame. Without it, a damaged length would make
// the reader wait for bytes that never arrive, and take all following frames for a part of this
// one.
std::uint32_t lengths_checksum(std::string_view head) {
  return static_cast<std::uint32_t>(checksum(head.substr(0, 8)));
}

std::uint64_t fields_checksum(std::string_view fields, std::uint32_t payload_bytes) {
  return checksum(fields, (std::uint64_t{payload_bytes} << 32) ^ fields.size());
}

// Every release sends these fields of a hello.
auto first_fields(auto& m) {
  return std::tie(m.from, m.to, m.cluster, m.directory, m.added_at, m.receiver_directory,
                  m.membership_index, m.client_address, m.peer_address, m.unix_ms, m.rules,
                  m.rules_in_force, m.first_nodes, m.backup, m.is_settled);
}

// Each release has added fields at the end. Those that the sender lacks are read as zero. Release
// 0.7.0 refuses a node of a store with shards unless `flag` is one.
auto later_fields(auto& m, std::uint8_t& flag) {
  return std::tie(m.added_term, m.membership_term, m.sentinel_address, m.replica_address,
                  m.shard_address, m.testimony, flag, m.heard, m.committed.index, m.committed.term);
}

}  // namespace

std::string to_string(FrameError error) {
  switch (error) {
    case FrameError::kNotAPeer:
      return "it does not speak the peer protocol";
    case FrameError::kOtherVersion:
      return std::string(
                 "it speaks another version of the peer protocol. If it runs a release of "
                 "Holdfast before 0.7.0: ") +
             kHowToUpgrade;
    case FrameError::kTooLong:
      return "it sent a frame that is longer than the limit";
    case FrameError::kDamaged:
      return "it sent a frame with a wrong checksum";
    case FrameError::kMalformed:
      return "it sent a malformed message";
  }
  return {};
}

std::size_t Frame::size() const {
  std::size_t size = head.size();
  for (const Payload& payload : payloads) size += payload.size();
  return size;
}

std::string Frame::flatten() const {
  std::string bytes = head;
  for (const Payload& payload : payloads) bytes += payload.view();
  return bytes;
}

Frame encode(const PeerMessage& message) {
  Frame frame;
  Writer out(frame.head);
  frame.head.resize(kFrameHead);
  put_fields(message, out, frame.payloads);
  const std::size_t fields_bytes = frame.head.size() - kFrameHead;
  const std::size_t payload_bytes = frame.size() - frame.head.size();
  CHECK(fields_bytes <= UINT32_MAX && payload_bytes <= UINT32_MAX);
  const auto fields = std::string_view(frame.head).substr(kFrameHead);
  const std::uint64_t sum = fields_checksum(fields, static_cast<std::uint32_t>(payload_bytes));
  out.patch(0, static_cast<std::uint32_t>(fields_bytes));
  out.patch(4, static_cast<std::uint32_t>(payload_bytes));
  out.patch(8, lengths_checksum(frame.head));
  out.patch(12, sum);
  return frame;
}

std::string encode(const Hello& hello) {
  std::string content;
  FieldWriter fields(content);
  std::uint8_t flag = 1;
  fields.put(first_fields(hello));
  fields.put(later_fields(hello, flag));
  CHECK(content.size() <= kHelloBytesMax);

  std::string bytes;
  Writer out(bytes);
  out.put_raw(kMagic);
  out.put(hello.version);
  out.put(static_cast<std::uint32_t>(content.size()));
  out.put(checksum(content, hello.version));
  out.put_raw(content);
  return bytes;
}

std::expected<std::optional<FrameReader::Item>, FrameError> FrameReader::next() {
  if (error_) return std::unexpected(*error_);
  auto item = partial_ ? next_partial() : hello_received_ ? next_message() : next_hello();
  if (!item) error_ = item.error();
  return item;
}

void FrameReader::feed(std::string_view bytes) {
  if (partial_) {
    const auto taken = bytes.substr(0, partial_->size - partial_->payloads.size());
    reserve_payloads(partial_->payloads.size() + taken.size());
    partial_->payloads += taken;
    bytes.remove_prefix(taken.size());
  }
  buffer_.append(bytes);
}

// Makes room for `size` bytes of payloads, and for more bytes in advance, so that the string seldom
// grows. Never makes room for more than the frame announced.
void FrameReader::reserve_payloads(std::size_t size) {
  if (size <= partial_->payloads.capacity()) return;
  // A new string gets exactly the capacity that is asked for; an existing one would at least double
  // its own.
  std::string larger;
  reserve(larger, std::min(std::max(2 * size, kReservedAhead), partial_->size));
  larger += partial_->payloads;
  partial_->payloads.swap(larger);
}

std::expected<std::optional<FrameReader::Item>, FrameError> FrameReader::next_hello() {
  const auto unread = std::string_view(buffer_).substr(read_);
  const auto magic = unread.substr(0, kMagic.size());
  if (magic != kMagic.substr(0, magic.size())) return std::unexpected(FrameError::kNotAPeer);
  if (unread.size() < kHelloHead) return std::nullopt;

  Reader head(unread.substr(kMagic.size()));
  Hello hello;
  hello.version = head.u16();
  if (hello.version != kVersion) return std::unexpected(FrameError::kOtherVersion);
  const std::uint32_t length = head.u32();
  const std::uint64_t sum = head.u64();
  if (length > kHelloBytesMax) return std::unexpected(FrameError::kTooLong);
  if (unread.size() < kHelloHead + length) return std::nullopt;

  const auto content = unread.substr(kHelloHead, length);
  if (checksum(content, hello.version) != sum) return std::unexpected(FrameError::kDamaged);
  Reader in(content);
  FieldReader fields(in);
  std::uint8_t flag = 0;
  fields.get(first_fields(hello));
  if (!in.ok()) return std::unexpected(FrameError::kMalformed);
  fields.get(later_fields(hello, flag));
  consume(kHelloHead + length);
  hello_received_ = true;
  return hello;
}

std::expected<std::optional<FrameReader::Item>, FrameError> FrameReader::next_message() {
  const auto unread = std::string_view(buffer_).substr(read_);
  if (unread.size() < kFrameHead) return std::nullopt;

  Reader head(unread);
  const std::size_t fields_bytes = head.u32();
  const std::size_t payload_bytes = head.u32();
  const bool lengths_whole = head.u32() == lengths_checksum(unread);
  if (!lengths_whole) {
    return std::unexpected(FrameError::kDamaged);
  }
  const std::uint64_t sum = head.u64();
  const std::size_t size = kFrameHead + fields_bytes + payload_bytes;
  if (size > frame_bytes_max_) return std::unexpected(FrameError::kTooLong);
  const bool is_long = payload_bytes >= kLongPayloadBytes;
  if (unread.size() < (is_long ? size - payload_bytes : size)) return std::nullopt;

  const auto fields = unread.substr(kFrameHead, fields_bytes);
  const auto payloads = unread.substr(kFrameHead + fields_bytes, payload_bytes);
  const bool whole = fields_checksum(fields, static_cast<std::uint32_t>(payload_bytes)) == sum;
  if (!whole) {
    return std::unexpected(FrameError::kDamaged);
  }
  if (payloads.size() < payload_bytes) {
    begin_partial(fields, payloads, payload_bytes);
    return std::nullopt;
  }
  auto message = get_message(fields, std::string(payloads));
  if (!message) return std::unexpected(message.error());
  consume(size);
  return Item(std::move(*message));
}

void FrameReader::begin_partial(std::string_view fields, std::string_view payloads,
                                std::size_t size) {
  partial_ = PartialFrame{.fields = std::string(fields), .size = size, .payloads = {}};
  reserve_payloads(payloads.size() + 1);
  partial_->payloads = payloads;
  consume(buffer_.size() - read_);
}

std::expected<std::optional<FrameReader::Item>, FrameError> FrameReader::next_partial() {
  if (awaits_payloads()) return std::nullopt;
  auto message = get_message(partial_->fields, std::move(partial_->payloads));
  if (!message) return std::unexpected(message.error());
  partial_.reset();
  return Item(std::move(*message));
}

// Removes the decoded bytes only when they are at least half of the buffer, so that moving the rest
// costs less than reading did.
void FrameReader::consume(std::size_t size) {
  read_ += size;
  if (read_ < buffer_.size() && read_ < buffer_.size() / 2) return;
  buffer_.erase(0, read_);
  read_ = 0;
  if (buffer_.empty() && buffer_.capacity() > kReadBufferKept) buffer_.shrink_to_fit();
}

}  // namespace holdfast::wire
