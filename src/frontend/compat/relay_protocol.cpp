#include "frontend/compat/relay_protocol.hpp"

#include <array>

#include "base/integer.hpp"
#include "kv/request/slot_guard.hpp"
#include "resp/errors.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::frontend {

namespace {

std::string encoded_reply(const kv::Reply& reply, bool is_refusal, std::string_view command) {
  std::string bytes;
  Writer out(bytes);
  out.put(std::uint8_t{is_refusal});
  out.put_bytes(command);
  kv::encode(reply, out);
  return bytes;
}

}  // namespace

std::string RelayedRequest::encoded() const {
  constexpr std::size_t kOverhead = 64;
  std::string bytes, request;
  Writer out(bytes);
  out.reserve(command.size() + kOverhead);
  out.put_bytes(command);
  out.put_i64(max_stale.count());
  out.put_i64(waited.count());
  out.put(slots);
  out.put(std::uint8_t{is_no_touch});
  out.put(std::uint8_t{is_cached});
  request.reserve(bytes.size() + kOverhead);
  resp::write_request(std::array<std::string_view, 1>{bytes}, request);
  return request;
}

// Both decoders ignore bytes at the end, which a later version may add.
std::optional<RelayedRequest> RelayedRequest::decode(std::string_view bytes) {
  Reader in(bytes);
  const RelayedRequest request{in.bytes(), Duration(in.i64()), Duration(in.i64()),
                               in.u64(),   in.u8() != 0,       in.u8() != 0};
  return in.ok() ? std::optional(request) : std::nullopt;
}

std::string RelayedReply::encoded() const {
  return encoded_reply(reply, is_refusal, command);
}

std::optional<RelayedReply> RelayedReply::decode(std::string_view bytes) {
  Reader in(bytes);
  const bool is_refusal = in.u8() != 0;
  const std::string_view command = in.bytes();
  RelayedReply decoded{kv::decode_reply(in), is_refusal, std::string(command)};
  if (is_refusal && decoded.reply.is_error(resp::ErrorCode::kMoved)) {
    const std::string text = std::get<kv::Reply::Error>(decoded.reply.value).text;
    const auto number_at = [&](std::size_t at) {
      return parse_unsigned<std::uint16_t>(resp::error_detail(text, at)).value_or(0);
    };
    decoded.reply = kv::moved_to({number_at(0), ShardId(number_at(1))});
  }
  return in.ok() ? std::optional(std::move(decoded)) : std::nullopt;
}

void RelayedReply::encode_long(const kv::Reply& reply, PageBuffer& out) {
  const std::string bytes = encoded_reply(reply, false, {});
  out.append("$" + std::to_string(bytes.size()) + "\r\n");
  out.append(bytes);
  out.append("\r\n");
}

}  // namespace holdfast::frontend
