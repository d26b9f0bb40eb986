#include "frontend/replies/reply_writer.hpp"

#include "base/overload.hpp"

namespace holdfast::frontend {

namespace {

using kv::Reply;

// Calls written() after each item of an aggregate.
template <class Written>
void write(const Reply& reply, resp::ReplyWriter& writer, const Written& written) {
  const auto write_item = [&](const Reply& item) {
    const auto* bulk = std::get_if<Reply::Bulk>(&item.value);
    bulk != nullptr ? writer.bulk(bulk->bytes.view()) : write(item, writer, written);
    written();
  };
  std::visit(
      Overload{
          [&](const Reply::Null&) { writer.null(); },
          [&](const Reply::NullArray&) { writer.null_array(); },
          [&](const Reply::Status& status) { writer.status(status.text); },
          [&](const Reply::Error& error) { writer.error(error.text); },
          [&](std::int64_t number) { writer.integer(number); },
          [&](const Reply::Bulk& bulk) { writer.bulk(bulk.bytes.view()); },
          [&](const Reply::Verbatim& verbatim) { writer.verbatim(verbatim.text); },
          // Connection::count_receivers() has replaced it already.
          [&](const Reply::Receivers&) { writer.integer(0); },
          [&](const Reply::Boolean& boolean) { writer.boolean(boolean.value); },
          [&](const Reply::Double& number) { writer.number(number.value); },
          [&](const Reply::Decimal& decimal) { writer.number(decimal.text); },
          [&](const Reply::BigNumber& number) { writer.big_number(number.digits); },
          [&](const Reply::Shapes& shapes) { write_item(shapes.items[writer.resp3() ? 1 : 0]); },
          [&](const Reply::Encoded& encoded) { writer.raw(encoded.bytes); },
          [&](const Reply::Array& items) {
            writer.array(items.size());
            for (const Reply& item : items) write_item(item);
          },
          [&](const Reply::Map& map) {
            writer.map(map.items.size() / 2);
            for (const Reply& item : map.items) write_item(item);
          },
          [&](const Reply::Set& set) {
            writer.set(set.items.size());
            for (const Reply& item : set.items) write_item(item);
          },
          [&](const Reply::Pairs& pairs) {
            const std::size_t size = pairs.items.size();
            writer.array(writer.resp3() ? size / 2 : size);
            for (std::size_t i = 0; i < size; ++i) {
              if (writer.resp3() && i % 2 == 0) writer.array(2);
              write_item(pairs.items[i]);
            }
          },
          [&](const Reply::Streams& streams) {
            const std::size_t size = streams.items.size() / 2;
            writer.resp3() ? writer.map(size) : writer.array(size);
            for (std::size_t i = 0; i < streams.items.size(); ++i) {
              if (!writer.resp3() && i % 2 == 0) writer.array(2);
              write_item(streams.items[i]);
            }
          },
      },
      reply.value);
}

template <resp::Protocol kProtocol>
void encode_long(const Reply& reply, PageBuffer& out) {
  constexpr std::size_t kPartBytes = 64 << 10;
  std::string part;
  part.reserve(2 * kPartBytes);
  resp::ReplyWriter writer(part, kProtocol);
  write(reply, writer, [&] {
    if (part.size() < kPartBytes) return;
    out.append(part);
    part.clear();
  });
  out.append(part);
}

std::size_t items_bytes(const std::vector<Reply>& items) {
  std::size_t bytes = 0;
  for (const Reply& item : items) {
    const auto* bulk = std::get_if<Reply::Bulk>(&item.value);  // faster than std::visit
    bytes += bulk != nullptr ? bulk->bytes.own_bytes() + sizeof(Reply) : reply_bytes(item);
  }
  return bytes;
}

}  // namespace

void write_reply(const Reply& reply, resp::Protocol protocol, std::string& out) {
  resp::ReplyWriter writer(out, protocol);
  write(reply, writer, [] {});
}

void splice_reply(const Reply& reply, resp::Protocol protocol, SplicedText& out) {
  constexpr std::size_t kSplicedFrom = 16 << 10;
  static_assert(kSplicedFrom >= kv::Value::kSharedFrom);
  const auto* bulk = std::get_if<Reply::Bulk>(&reply.value);
  if (bulk == nullptr) return write_reply(reply, protocol, out.text());
  if (bulk->bytes.size() < kSplicedFrom)
    return resp::ReplyWriter(out.text(), protocol).bulk(bulk->bytes.view());
  const auto value = std::make_shared<const kv::Value>(bulk->bytes);
  out.text().append("$").append(std::to_string(value->size())).append("\r\n");
  out.splice(value->view(), value);
  out.text() += "\r\n";
}

replica::ReplyEncoder encoder_for(resp::Protocol protocol) {
  using enum resp::Protocol;
  return protocol == kResp3 ? encode_long<kResp3> : encode_long<kResp2>;
}

void choose_resp2_shapes(Reply& reply) {
  if (auto* items = std::get_if<Reply::Array>(&reply.value)) {
    for (Reply& item : *items) choose_resp2_shapes(item);
  } else if (auto* shapes = std::get_if<Reply::Shapes>(&reply.value)) {
    Reply chosen = std::move(shapes->items.front());
    reply = std::move(chosen);
  }
}

std::size_t reply_bytes(const Reply& reply) {
  const std::size_t payload =
      std::visit(Overload{
                     [](const Reply::Null&) { return std::size_t{0}; },
                     [](const Reply::NullArray&) { return std::size_t{0}; },
                     [](const Reply::Status& status) { return status.text.size(); },
                     [](const Reply::Error& error) { return error.text.size(); },
                     [](std::int64_t) { return std::size_t{0}; },
                     [](const Reply::Bulk& bulk) { return bulk.bytes.own_bytes(); },
                     [](const Reply::Verbatim& verbatim) { return verbatim.text.size(); },
                     [](const Reply::Receivers& receivers) { return receivers.channel.size(); },
                     [](const Reply::Boolean&) { return std::size_t{0}; },
                     [](const Reply::Double&) { return std::size_t{0}; },
                     [](const Reply::Decimal& decimal) { return decimal.text.size(); },
                     [](const Reply::BigNumber& number) { return number.digits.size(); },
                     [](const Reply::Shapes& shapes) { return items_bytes(shapes.items); },
                     [](const Reply::Encoded& encoded) { return encoded.bytes.size(); },
                     [](const Reply::Array& items) { return items_bytes(items); },
                     [](const Reply::Map& map) { return items_bytes(map.items); },
                     [](const Reply::Set& set) { return items_bytes(set.items); },
                     [](const Reply::Pairs& pairs) { return items_bytes(pairs.items); },
                     [](const Reply::Streams& streams) { return items_bytes(streams.items); },
                 },
                 reply.value);
  return payload + sizeof(Reply);
}

}  // namespace holdfast::frontend
