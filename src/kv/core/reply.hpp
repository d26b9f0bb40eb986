#pragma once

#include <bit>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/codec.hpp"
#include "kv/core/value.hpp"

namespace holdfast::resp {
enum class ErrorCode : std::uint8_t;  // see resp/errors.hpp
}

namespace holdfast::kv {

// The reason why a shard has not executed a request that can succeed later or elsewhere. A script
// can imitate the text of such an error, but not this.
struct Refusal {
  enum class Kind : std::uint8_t {
    kNone,
    kMoved,          // `slot` belongs to the shard `owner`
    kMoving,         // `slot` is changing its shard
    kOutOfOrder,     // it might overtake a refused request, or was routed by an old map
    kEpochClosed,    // see Forwarders
    kScriptMissing,  // see Routing::checks_scripts
  };
  Kind kind = Kind::kNone;
  std::uint8_t owner = 0;
  std::uint16_t slot = 0;

  explicit operator bool() const { return kind != Kind::kNone; }
};

// The reply of a command, independent of the protocol's version. resp::ReplyWriter sends it as
// RESP2 or RESP3, and sessions record it.
struct Reply {
  struct Null {
    bool operator==(const Null&) const = default;
  };
  struct NullArray {  // differs from Null in RESP2 only
    bool operator==(const NullArray&) const = default;
  };
  struct Status {  // "+OK"
    std::string text;
    bool operator==(const Status&) const = default;
  };
  struct Error {  // "-ERR …": an upper-case prefix, a space, a text
    std::string text;
    resp::ErrorCode code = {};  // encode() leaves it out, and decode_reply() finds it by the text
    Refusal refusal = {};       // encode() leaves it out
    bool operator==(const Error& other) const { return text == other.text; }
  };
  struct Bulk {
    Value bytes;
    bool operator==(const Bulk&) const = default;
  };
  using Array = std::vector<Reply>;
  struct Map {  // key, value, key, value …; a flat array in RESP2
    std::vector<Reply> items;
    bool operator==(const Map&) const = default;
  };
  struct Set {  // an array in RESP2
    std::vector<Reply> items;
    bool operator==(const Set&) const = default;
  };
  // first, second, first, second …; an array of arrays with two items each, and in RESP2 a flat one
  struct Pairs {
    std::vector<Reply> items;
    bool operator==(const Pairs&) const = default;
  };
  // key, value, key, value …; a map, and in RESP2 an array of arrays with two items each
  struct Streams {
    std::vector<Reply> items;
    bool operator==(const Streams&) const = default;
  };
  struct Verbatim {  // text for people; a bulk string in RESP2
    std::string text;
    bool operator==(const Verbatim&) const = default;
  };
  struct Boolean {  // 0 or 1 in RESP2
    bool value = false;
    bool operator==(const Boolean&) const = default;
  };
  struct Double {  // a bulk string in RESP2
    double value = 0;
    bool operator==(const Double& other) const {  // true for two equal NaNs
      return std::bit_cast<std::uint64_t>(value) == std::bit_cast<std::uint64_t>(other.value);
    }
  };
  struct Decimal {  // as Double, but with these digits
    std::string text;
    bool operator==(const Decimal&) const = default;
  };
  struct BigNumber {  // a bulk string in RESP2
    std::string digits;
    bool operator==(const BigNumber&) const = default;
  };

  struct Shapes {  // two items: the reply in RESP2, and that in RESP3
    std::vector<Reply> items;
    bool operator==(const Shapes&) const = default;
  };
  struct Encoded {  // a whole reply in the client's protocol; scripts never get one
    std::string bytes;
    bool operator==(const Encoded&) const = default;
  };

  // The reply to PUBLISH: how many clients get a message of this channel. The answering node
  // counts them when it sends the reply, because only it knows its own subscribers exactly.
  struct Receivers {
    std::string channel;
    bool is_sharded = false;
    bool operator==(const Receivers&) const = default;
  };

  std::variant<Null, Status, Error, std::int64_t, Bulk, Array, Map, Verbatim, NullArray, Set,
               Receivers, Boolean, Double, BigNumber, Pairs, Streams, Decimal, Shapes, Encoded>
      value;

  static Reply null() { return {Null{}}; }
  static Reply null_array() { return {NullArray{}}; }
  static Reply ok() { return {Status{"OK"}}; }
  static Reply status(std::string text) { return {Status{std::move(text)}}; }
  static Reply error(std::string text) { return {Error{std::move(text)}}; }
  // An error on which a program acts; see resp::error_text().
  static Reply error(resp::ErrorCode code, std::initializer_list<std::string_view> details = {});
  static Reply refused(Refusal refusal);
  static Reply integer(std::int64_t n) { return {n}; }
  static Reply bulk(std::string bytes) { return bulk(Value(std::move(bytes))); }
  // The same with a copy of the bytes, which is made in place.
  static Reply bulk_of(std::string_view bytes) {
    Reply reply{decltype(value)(std::in_place_type<Bulk>)};
    std::get<Bulk>(reply.value).bytes.assign(bytes);
    return reply;
  }
  // An array of two items. An initializer list would copy them.
  static Reply array_of(Reply first, Reply second) {
    Array items;
    items.reserve(2);
    items.push_back(std::move(first));
    items.push_back(std::move(second));
    return {std::move(items)};
  }
  static Reply by_protocol(Reply resp2, Reply resp3);
  static Reply bulk(Value bytes) { return {Bulk{std::move(bytes)}}; }
  static Reply array(Array items) { return {std::move(items)}; }
  static Reply map(std::vector<Reply> items) { return {Map{std::move(items)}}; }
  static Reply set(std::vector<Reply> items) { return {Set{std::move(items)}}; }
  static Reply pairs(std::vector<Reply> items) { return {Pairs{std::move(items)}}; }
  static Reply streams(std::vector<Reply> items) { return {Streams{std::move(items)}}; }
  static Reply number(double n) { return {Double{n}}; }
  static Reply verbatim(std::string text) { return {Verbatim{std::move(text)}}; }

  bool is_error() const { return std::holds_alternative<Error>(value); }
  bool is_error(resp::ErrorCode code) const {
    const auto* error = std::get_if<Error>(&value);
    return error != nullptr && error->code == code;
  }
  Refusal refusal() const {
    const auto* error = std::get_if<Error>(&value);
    return error == nullptr ? Refusal() : error->refusal;
  }
  bool is_null() const {
    return std::holds_alternative<Null>(value) || std::holds_alternative<NullArray>(value);
  }
  bool operator==(const Reply&) const = default;
};

void encode(const Reply& reply, Writer& out);
// Levels of arrays, maps and sets. The reply of a script has up to 16, and a transaction adds one.
inline constexpr int kReplyDepthMax = 17;
// Fails `in` on bytes that encode() does not write, and on deeper nesting than `depth_max`.
Reply decode_reply(Reader& in, int depth_max = kReplyDepthMax);

// The approximate memory that the reply takes, including the bytes of shared values. It decides
// which commands of a transaction are executed, so it must not depend on a compiler's sizeof.
std::size_t full_bytes(const Reply& reply);

}  // namespace holdfast::kv
