#include "tools/import/key_reader.hpp"

#include <array>
#include <utility>

#include "base/integer.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::tools::importing {

void KeyReader::request(const Words& keys) {
  using Pair = std::array<std::string_view, 2>;
  std::string requests;
  for (const std::string& key : keys) {
    resp::write_request(Pair{"DUMP", key}, requests);
    resp::write_request(Pair{is_exact_ ? "PEXPIRETIME" : "PTTL", key}, requests);
    if (!is_exact_) resp::write_request(std::array<std::string_view, 1>{"TIME"}, requests);
  }
  link_.send(requests);
}

DumpedKey KeyReader::next() {
  constexpr std::int64_t kMissing = -2;
  DumpedKey key;
  const auto receive = [&] {
    resp::Value reply = link_.receive();
    if (reply.is_error() && key.error.empty()) key.error = *error_in(reply);
    return reply;
  };
  const auto integer_in = [](const resp::Value& reply) {
    return parse_integer(text_in(reply)).value_or(0);
  };
  resp::Value payload = receive();
  std::int64_t ms = integer_in(receive());
  if (!is_exact_) {
    const resp::Value time = receive();
    const auto& parts = items_in(time);
    if (ms >= 0 && parts.size() == 2)
      ms += 1000 * integer_in(parts[0]) + integer_in(parts[1]) / 1000;
  }
  auto* bulk = std::get_if<resp::Value::Bulk>(&payload.value);
  if (bulk == nullptr || ms == kMissing) return key;
  key.payload = std::move(bulk->bytes);
  key.expires_ms = ms < 0 ? 0 : static_cast<std::uint64_t>(ms);
  return key;
}

}  // namespace holdfast::tools::importing
