#include "kv/core/reply.hpp"

#include <bit>

#include "base/check.hpp"
#include "base/overload.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

enum class Tag : std::uint8_t {
  kNull = 0,
  kStatus = 1,
  kError = 2,
  kInteger = 3,
  kBulk = 4,
  kArray = 5,
  kMap = 6,
  kVerbatim = 7,
  kNullArray = 8,
  kSet = 9,
  kReceivers = 10,  // only in force with feature::kMessages
  kShardReceivers = 11,
  kBoolean = 12,  // this and the next ones only with feature::kScripts
  kDouble = 13,
  kBigNumber = 14,
  kPairs = 15,  // this and the next ones only with feature::kCollections
  kStreams = 16,
  kDecimal = 17,
  kShapes = 18,   // only with feature::kDocuments
  kEncoded = 19,  // only with feature::kIndexes
};

void put_tag(Tag tag, Writer& out) {
  out.put(static_cast<std::uint8_t>(tag));
}

void put_text(Tag tag, std::string_view text, Writer& out) {
  CHECK(text.size() <= UINT32_MAX);
  put_tag(tag, out);
  out.put_bytes(text);
}

void encode_nested(const Reply& reply, int depth, Writer& out);

void put_items(Tag tag, const std::vector<Reply>& items, int depth, Writer& out) {
  CHECK(depth < kReplyDepthMax && items.size() <= UINT32_MAX);
  put_tag(tag, out);
  out.put(static_cast<std::uint32_t>(items.size()));
  for (const Reply& item : items) encode_nested(item, depth + 1, out);
}

void encode_nested(const Reply& reply, int depth, Writer& out) {
  std::visit(
      Overload{
          [&](const Reply::Null&) { put_tag(Tag::kNull, out); },
          [&](const Reply::Status& s) { put_text(Tag::kStatus, s.text, out); },
          [&](const Reply::Error& e) { put_text(Tag::kError, e.text, out); },
          [&](std::int64_t n) {
            put_tag(Tag::kInteger, out);
            out.put_i64(n);
          },
          [&](const Reply::Bulk& b) { put_text(Tag::kBulk, b.bytes.view(), out); },
          [&](const Reply::Array& items) { put_items(Tag::kArray, items, depth, out); },
          [&](const Reply::Map& map) { put_items(Tag::kMap, map.items, depth, out); },
          [&](const Reply::Set& set) { put_items(Tag::kSet, set.items, depth, out); },
          [&](const Reply::Pairs& pairs) { put_items(Tag::kPairs, pairs.items, depth, out); },
          [&](const Reply::Streams& streams) {
            put_items(Tag::kStreams, streams.items, depth, out);
          },
          [&](const Reply::NullArray&) { put_tag(Tag::kNullArray, out); },
          [&](const Reply::Receivers& r) {
            put_text(r.is_sharded ? Tag::kShardReceivers : Tag::kReceivers, r.channel, out);
          },
          [&](const Reply::Verbatim& v) { put_text(Tag::kVerbatim, v.text, out); },
          [&](const Reply::Boolean& b) {
            put_tag(Tag::kBoolean, out);
            out.put(static_cast<std::uint8_t>(b.value ? 1 : 0));
          },
          [&](const Reply::Double& d) {
            put_tag(Tag::kDouble, out);
            out.put(std::bit_cast<std::uint64_t>(d.value));
          },
          [&](const Reply::Shapes& shapes) { put_items(Tag::kShapes, shapes.items, depth, out); },
          [&](const Reply::Encoded& e) { put_text(Tag::kEncoded, e.bytes, out); },
          [&](const Reply::Decimal& d) { put_text(Tag::kDecimal, d.text, out); },
          [&](const Reply::BigNumber& n) { put_text(Tag::kBigNumber, n.digits, out); },
      },
      reply.value);
}

Reply decode_nested(Reader& in, int depth_left);

// Allocates memory for the items that are in the input, not for the number that is announced.
std::vector<Reply> get_items(Reader& in, int depth_left) {
  std::vector<Reply> items;
  const auto count = in.u32();
  if (depth_left <= 0 || count > in.remaining()) in.fail();
  for (std::uint32_t i = 0; i < count && in.ok(); ++i) {
    items.push_back(decode_nested(in, depth_left - 1));
  }
  return items;
}

std::vector<Reply> get_pairs(Reader& in, int depth_left) {
  std::vector<Reply> items = get_items(in, depth_left);
  if (items.size() % 2 != 0) in.fail();
  return items;
}

Reply decode_nested(Reader& in, int depth_left) {
  switch (static_cast<Tag>(in.u8())) {
    case Tag::kNull:
      return Reply::null();
    case Tag::kStatus:
      return Reply::status(std::string(in.bytes()));
    case Tag::kError: {
      const std::string_view text = in.bytes();
      return {Reply::Error{std::string(text), resp::classify_error(text).code}};
    }
    case Tag::kInteger:
      return Reply::integer(in.i64());
    case Tag::kBulk:
      return Reply::bulk_of(in.bytes());
    case Tag::kArray:
      return Reply::array(get_items(in, depth_left));
    case Tag::kMap:
      return Reply::map(get_pairs(in, depth_left));
    case Tag::kPairs:
      return Reply::pairs(get_pairs(in, depth_left));
    case Tag::kDecimal:
      return {Reply::Decimal{std::string(in.bytes())}};
    case Tag::kStreams:
      return Reply::streams(get_pairs(in, depth_left));
    case Tag::kShapes: {
      Reply::Shapes shapes{get_items(in, depth_left)};
      if (shapes.items.size() != 2) break;
      return {std::move(shapes)};
    }
    case Tag::kEncoded:
      return {Reply::Encoded{std::string(in.bytes())}};
    case Tag::kSet:
      return Reply::set(get_items(in, depth_left));
    case Tag::kVerbatim:
      return Reply::verbatim(std::string(in.bytes()));
    case Tag::kNullArray:
      return Reply::null_array();
    case Tag::kReceivers:
      return {Reply::Receivers{std::string(in.bytes()), false}};
    case Tag::kShardReceivers:
      return {Reply::Receivers{std::string(in.bytes()), true}};
    case Tag::kBoolean: {
      const auto value = in.u8();
      if (value > 1) in.fail();
      return {Reply::Boolean{value == 1}};
    }
    case Tag::kDouble:
      return {Reply::Double{std::bit_cast<double>(in.u64())}};
    case Tag::kBigNumber:
      return {Reply::BigNumber{std::string(in.bytes())}};
  }
  in.fail();
  return Reply::null();
}

}  // namespace

Reply Reply::by_protocol(Reply resp2, Reply resp3) {
  return {Shapes{std::get<Array>(array_of(std::move(resp2), std::move(resp3)).value)}};
}

Reply Reply::refused(Refusal refusal) {
  const std::string slot = std::to_string(refusal.slot);
  Reply reply = error(resp::ErrorCode::kTryAgain, {"the shard has not executed the command"});
  if (refusal.kind == Refusal::Kind::kMoved)
    reply = error(resp::ErrorCode::kMoved, {slot, std::to_string(refusal.owner)});
  if (refusal.kind == Refusal::Kind::kMoving) reply = error(resp::ErrorCode::kSlotMoving, {slot});
  std::get<Error>(reply.value).refusal = refusal;
  return reply;
}

Reply Reply::error(resp::ErrorCode code, std::initializer_list<std::string_view> details) {
  return {Error{resp::error_text(code, details), code}};
}

void encode(const Reply& reply, Writer& out) {
  encode_nested(reply, 0, out);
}

Reply decode_reply(Reader& in, int depth_max) {
  return decode_nested(in, depth_max);
}

std::size_t full_bytes(const Reply& reply) {
  constexpr std::size_t kOverheadBytes = 48;
  if (const auto* bulk = std::get_if<Reply::Bulk>(&reply.value))
    return bulk->bytes.size() + kOverheadBytes;
  const auto of_items = [](const std::vector<Reply>& items) {
    std::size_t bytes = 0;
    for (const Reply& item : items) {
      const auto* bulk = std::get_if<Reply::Bulk>(&item.value);  // faster than std::visit
      bytes += bulk != nullptr ? bulk->bytes.size() + kOverheadBytes : full_bytes(item);
    }
    return bytes;
  };
  const std::size_t bytes =
      std::visit(Overload{
                     [](const Reply::Status& status) { return status.text.size(); },
                     [](const Reply::Error& error) { return error.text.size(); },
                     [](const Reply::Verbatim& verbatim) { return verbatim.text.size(); },
                     [](const Reply::Receivers& receivers) { return receivers.channel.size(); },
                     [](const Reply::Decimal& decimal) { return decimal.text.size(); },
                     [](const Reply::BigNumber& number) { return number.digits.size(); },
                     [&](const Reply::Array& items) { return of_items(items); },
                     [&](const Reply::Map& map) { return of_items(map.items); },
                     [&](const Reply::Set& set) { return of_items(set.items); },
                     [&](const Reply::Pairs& pairs) { return of_items(pairs.items); },
                     [&](const Reply::Streams& streams) { return of_items(streams.items); },
                     [&](const Reply::Shapes& shapes) { return of_items(shapes.items); },
                     [](const Reply::Encoded& encoded) { return encoded.bytes.size(); },
                     [](const auto&) { return std::size_t{0}; },
                 },
                 reply.value);
  return bytes + kOverheadBytes;
}

}  // namespace holdfast::kv
