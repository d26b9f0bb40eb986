#include "kv/request/script_replies.hpp"

#include <cmath>
#include <limits>
#include <utility>

#include "base/overload.hpp"
#include "kv/core/floats.hpp"
#include "script/limits.hpp"

namespace holdfast::kv {

void write_to(script::ReplySink& out, script::Protocol protocol, std::uint32_t rules,
              const Reply& reply) {
  const auto write_all = [&](const std::vector<Reply>& items) {
    for (const Reply& item : items) write_to(out, protocol, rules, item);
  };
  std::visit(Overload{
                 [&](const Reply::Null&) { out.null(); },
                 [&](const Reply::NullArray&) { out.null(); },
                 [&](const Reply::Status& status) { out.status(status.text); },
                 [&](const Reply::Error& error) { out.error(error.text); },
                 [&](std::int64_t number) { out.integer(number); },
                 [&](const Reply::Bulk& bulk) { out.bulk(bulk.bytes.view()); },
                 [&](const Reply::Verbatim& verbatim) { out.verbatim("txt", verbatim.text); },
                 [&](const Reply::Receivers&) { out.integer(0); },
                 [&](const Reply::Boolean& boolean) { out.boolean(boolean.value); },
                 [&](const Reply::Double& number) {
                   protocol == script::Protocol::kResp3
                       ? out.number(number.value)
                       : out.bulk(score_text(number.value, rules).view());
                 },
                 [&](const Reply::Decimal& decimal) {
                   protocol == script::Protocol::kResp3
                       ? out.number(parse_double(decimal.text).value_or(0))
                       : out.bulk(decimal.text);
                 },
                 [&](const Reply::BigNumber& number) { out.big_number(number.digits); },
                 [&](const Reply::Shapes& shapes) {
                   write_to(out, protocol, rules,
                            shapes.items[protocol == script::Protocol::kResp3 ? 1 : 0]);
                 },
                 [&](const Reply::Encoded& encoded) { out.bulk(encoded.bytes); },
                 [&](const Reply::Array& items) {
                   out.array(items.size());
                   write_all(items);
                 },
                 [&](const Reply::Map& map) {
                   out.map(map.items.size() / 2);
                   write_all(map.items);
                 },
                 [&](const Reply::Set& set) {
                   out.set(set.items.size());
                   write_all(set.items);
                 },
                 [&](const Reply::Pairs& pairs) {
                   const std::size_t size = pairs.items.size();
                   const bool nested = protocol == script::Protocol::kResp3;
                   out.array(nested ? size / 2 : size);
                   for (std::size_t i = 0; i < size; ++i) {
                     if (nested && i % 2 == 0) out.array(2);
                     write_to(out, protocol, rules, pairs.items[i]);
                   }
                 },
                 [&](const Reply::Streams& streams) {
                   const std::size_t size = streams.items.size() / 2;
                   const bool is_map = protocol == script::Protocol::kResp3;
                   is_map ? out.map(size) : out.array(size);
                   for (std::size_t i = 0; i < streams.items.size(); ++i) {
                     if (!is_map && i % 2 == 0) out.array(2);
                     write_to(out, protocol, rules, streams.items[i]);
                   }
                 },
             },
             reply.value);
}

// Processors differ in the sign of the result of 0/0.
void ScriptReply::number(double value) {
  add({Reply::Double{std::isnan(value) ? std::numeric_limits<double>::quiet_NaN() : value}});
}

void ScriptReply::open(Reply empty, std::size_t count) {
  if (count == 0) return add(std::move(empty));
  // A script can nest the same tables again and again. Every level takes memory.
  constexpr std::size_t kArraysMax = 1 << 22;
  if (++arrays_ > kArraysMax) bytes_ = std::max(bytes_, bytes_max_);
  open_.push_back({std::move(empty), count});
}

void ScriptReply::add(Reply reply) {
  if (bytes_ > bytes_max_) return;  // after the exception, the interpreter writes an error
  bytes_ += full_bytes(reply);
  if (bytes_ > bytes_max_) {
    open_.clear();
    reply_ = Reply::error("ERR the script was executed, but its reply is longer than " +
                          std::to_string(bytes_max_) + " bytes");
    throw script::LimitReached::kReply;
  }
  for (; !open_.empty(); open_.pop_back()) {
    Open& open = open_.back();
    std::visit(Overload{
                   [&](Reply::Array& items) { items.push_back(std::move(reply)); },
                   [&](Reply::Map& map) { map.items.push_back(std::move(reply)); },
                   [&](Reply::Set& set) { set.items.push_back(std::move(reply)); },
                   [](auto&) { std::unreachable(); },
               },
               open.reply.value);
    if (--open.left > 0) return;
    reply = std::move(open.reply);
  }
  reply_ = std::move(reply);
}

}  // namespace holdfast::kv
