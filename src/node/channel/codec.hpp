#pragma once

#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <variant>

#include "base/bytes.hpp"
#include "base/codec.hpp"
#include "kv/core/reply.hpp"
#include "node/channel/message_type.hpp"
#include "wire/fields.hpp"

// A message is an aggregate that names its type and lists its fields:
//
//   struct Ping {
//     static constexpr MessageType kType = MessageType::kPing;
//     std::uint64_t number = 0;
//     static auto fields(auto& m) { return std::tie(m.number); }
//   };
//
// wire/fields.hpp has the types that a field may have. A channel adds Payload and kv::Reply.

namespace holdfast::node {

class MessageWriter : public wire::FieldWriter {
 public:
  using FieldWriter::FieldWriter;
  using FieldWriter::put;

  void put(const Payload& payload) { put(payload.view()); }
  void put(const kv::Reply& reply) {
    kv::encode(reply, writer());
    if (const auto* error = std::get_if<kv::Reply::Error>(&reply.value))
      put(std::tie(error->refusal.kind, error->refusal.owner, error->refusal.slot));
  }
};

class MessageReader : public wire::FieldReader {
 public:
  using FieldReader::FieldReader;
  using FieldReader::get;

  void get(Payload& payload) { payload = Payload(std::string(reader().bytes())); }
  void get(kv::Reply& reply) {
    reply = kv::decode_reply(reader());
    if (auto* error = std::get_if<kv::Reply::Error>(&reply.value))
      get(std::tie(error->refusal.kind, error->refusal.owner, error->refusal.slot));
  }
};

// Each message in a session begins with a u64. Its lowest byte is the type, and the others are the
// length of the fields.
struct MessageHead {
  static constexpr std::size_t kBytes = 8;

  // REQUIRES: `bytes` has at least kBytes.
  static MessageHead of(std::string_view bytes) {
    const std::uint64_t head = Reader(bytes).u64();
    return {static_cast<MessageType>(head & 0xff), kBytes + (head >> 8)};
  }

  MessageType type;
  std::size_t message_bytes;  // including this header
};

template <class M>
void append_message(const M& message, std::string& bytes) {
  const std::size_t begin = bytes.size();
  bytes.append(MessageHead::kBytes, '\0');
  MessageWriter(bytes).put(message);
  const std::uint64_t length = bytes.size() - begin - MessageHead::kBytes;
  Writer(bytes).patch(begin, length << 8 | std::to_underlying(M::kType));
}

// Returns nullopt if the fields are malformed. Ignores bytes after them, which a later version may
// add.
template <class M>
std::optional<M> decode_fields(std::string_view bytes) {
  std::optional<M> message(M{});
  Reader in(bytes);
  MessageReader(in).get(*message);
  if (!in.ok()) message.reset();
  return message;
}

}  // namespace holdfast::node
