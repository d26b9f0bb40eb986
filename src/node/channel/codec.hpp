#pragma once

#include <concepts>
#include <optional>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/codec.hpp"
#include "base/time.hpp"
#include "kv/core/reply.hpp"
#include "node/channel/message_type.hpp"

// A message is an aggregate that names its type and lists its fields:
//
//   struct Ping {
//     static constexpr MessageType kType = MessageType::kPing;
//     std::uint64_t number = 0;
//     static auto fields(auto& m) { return std::tie(m.number); }
//   };
//
// A decoded std::string_view points into the input. A decoded enum may have any value.

namespace holdfast::node {

template <class T>
concept ListsFields = requires(T& value) {
  T::fields(value);
};

template <class T>
concept EncodesItself = !ListsFields<T> && requires(const T& value, Writer& out, Reader& in) {
  value.encode(out);
  { T::decode(in) } -> std::same_as<T>;
};

template <class T>
concept Enumeration = std::is_enum_v<T>;

class MessageWriter {
 public:
  explicit MessageWriter(std::string& bytes) : out_(bytes) {}

  template <std::integral T>
  void put(T number) {
    out_.put(static_cast<std::make_unsigned_t<T>>(number));
  }
  void put(bool flag) { out_.put(static_cast<std::uint8_t>(flag)); }
  void put(Enumeration auto value) { put(std::to_underlying(value)); }
  template <class Tag>
  void put(Strong<Tag> id) {
    out_.put(id);
  }
  void put(Duration time) { put(time.count()); }
  void put(std::string_view text) { out_.put_bytes(text); }
  void put(const std::string& text) { out_.put_bytes(text); }
  void put(const Payload& payload) { out_.put_bytes(payload.view()); }
  void put(std::monostate /*nothing*/) {}
  void put(const kv::Reply& reply) {
    kv::encode(reply, out_);
    if (const auto* error = std::get_if<kv::Reply::Error>(&reply.value))
      put_all(error->refusal.kind, error->refusal.owner, error->refusal.slot);
  }
  template <class T>
  void put(const std::optional<T>& value) {
    put(value.has_value());
    if (value) put(*value);
  }
  template <class T>
  void put(const std::vector<T>& items) {
    put(static_cast<std::uint32_t>(items.size()));
    for (const T& item : items) put(item);
  }
  template <class... Ts>
  void put(const std::variant<Ts...>& any) {
    put(static_cast<std::uint8_t>(any.index()));
    std::visit([this](const auto& value) { this->put(value); }, any);
  }
  template <class A, class B>
  void put(const std::pair<A, B>& pair) {
    put_all(pair.first, pair.second);
  }
  template <ListsFields T>
  void put(const T& value) {
    std::apply([this](const auto&... field) { this->put_all(field...); }, T::fields(value));
  }
  void put(const EncodesItself auto& value) { value.encode(out_); }

 private:
  void put_all(const auto&... value) { (put(value), ...); }

  Writer out_;
};

class MessageReader {
 public:
  explicit MessageReader(std::string_view bytes) : in_(bytes) {}

  bool ok() const { return in_.ok(); }

  template <std::integral T>
  void get(T& number) {
    number = static_cast<T>(in_.get<std::make_unsigned_t<T>>());
  }
  void get(bool& flag) {
    const std::uint8_t value = in_.u8();
    if (value > 1) in_.fail();
    flag = value == 1;
  }
  template <Enumeration T>
  void get(T& value) {
    value = static_cast<T>(next<std::underlying_type_t<T>>());
  }
  template <class Tag>
  void get(Strong<Tag>& id) {
    id = in_.id<Strong<Tag>>();
  }
  void get(Duration& time) { time = Duration(in_.i64()); }
  void get(std::string_view& text) { text = in_.bytes(); }
  void get(std::string& text) { text = in_.bytes(); }
  void get(Payload& payload) { payload = Payload(std::string(in_.bytes())); }
  void get(std::monostate& /*nothing*/) {}
  void get(kv::Reply& reply) {
    reply = kv::decode_reply(in_);
    if (auto* error = std::get_if<kv::Reply::Error>(&reply.value))
      get_all(error->refusal.kind, error->refusal.owner, error->refusal.slot);
  }
  template <class T>
  void get(std::optional<T>& value) {
    value = next<bool>() ? std::optional(next<T>()) : std::nullopt;
  }
  // The vector grows item by item, so that a bogus count can't cause a huge allocation.
  template <class T>
  void get(std::vector<T>& items) {
    std::uint32_t left = in_.u32();
    if (left > in_.remaining()) in_.fail();
    for (items.clear(); left > 0 && in_.ok(); --left) get(items.emplace_back());
  }
  template <class... Ts>
  void get(std::variant<Ts...>& any) {
    get_alternative<0>(in_.u8(), any);
  }
  template <class A, class B>
  void get(std::pair<A, B>& pair) {
    get_all(pair.first, pair.second);
  }
  template <ListsFields T>
  void get(T& value) {
    std::apply([this](auto&... field) { this->get_all(field...); }, T::fields(value));
  }
  template <EncodesItself T>
  void get(T& value) {
    value = T::decode(in_);
  }

 private:
  void get_all(auto&... value) { (get(value), ...); }
  template <class T>
  T next() {
    T value{};
    get(value);
    return value;
  }
  template <std::size_t First, class Variant>
  void get_alternative(std::size_t index, Variant& any) {
    if constexpr (First == std::variant_size_v<Variant>) {
      in_.fail();
    } else if (index == First) {
      get(any.template emplace<First>(std::variant_alternative_t<First, Variant>{}));
    } else {
      get_alternative<First + 1>(index, any);
    }
  }

  Reader in_;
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
  MessageReader in(bytes);
  in.get(*message);
  if (!in.ok()) message.reset();
  return message;
}

}  // namespace holdfast::node
