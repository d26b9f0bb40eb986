#include "node/compat/shard_messages.hpp"

#include <algorithm>

#include "base/planted.hpp"

namespace holdfast::node {

void ShardMessages::note(std::span<const replica::Notice> notices) {
  has_replayed_ = has_replayed_ || node_.replica.is_current();
  if (!has_replayed_ || notices.empty() || !(node_.uses_relays || node_.now() < needed_until_))
    return;
  Writer out(unsent_);
  for (const replica::Notice& notice : notices) {
    const auto* message = std::get_if<replica::Notice::Published>(&notice.what);
    if (message == nullptr || message->number == 0) continue;
    out.put(message->number);
    out.put_bytes(message->channel);
    out.put_bytes(message->text);
  }
}

// A subscriber may have come before this node had first heard of that shard.
void ShardMessages::note_count(ShardId from, std::uint64_t published) {
  const auto [stream, is_new] = streams_.try_emplace(from, Stream{.delivered = published});
  if (is_new && published > 0) report_missed(from);
  note_number(stream->second, published);
}

void ShardMessages::note_number(Stream& stream, std::uint64_t number) const {
  if (stream.known <= stream.delivered) stream.progress_at = node_.now();
  stream.known = std::max(stream.known, number);
}

void ShardMessages::receive(ShardId from, std::string_view encoded) {
  for (Reader in(encoded); !in.at_end();) {
    const std::uint64_t number = in.u64();
    const std::string_view channel = in.bytes(), text = in.bytes();
    if (!in.ok() || number == 0) return;
    if (!streams_.contains(from)) note_count(from, number - 1);
    Stream& stream = streams_.at(from);
    if (planted(Bug::kMessageFromEachNode) && number == stream.delivered) --stream.delivered;
    if (number <= stream.delivered || stream.ahead.contains(number)) continue;
    note_number(stream, number);
    stream.ahead.emplace(number,
                         replica::Notice::Published{std::string(channel), std::string(text)});
    stream.ahead_bytes += channel.size() + text.size();
    deliver_due(stream);
  }
}

void ShardMessages::deliver_due(Stream& stream) {
  while (!stream.ahead.empty() && stream.ahead.begin()->first == stream.delivered + 1) {
    const auto message = std::move(stream.ahead.extract(stream.ahead.begin()).mapped());
    stream.ahead_bytes -= message.channel.size() + message.text.size();
    ++stream.delivered;
    stream.progress_at = node_.now();
    clients_.publish(stream.progress_at, message);
  }
}

void ShardMessages::end_turn(Instant now) {
  constexpr std::size_t kAheadBytesMax = 16 << 20;
  if (!node_.uses_relays) streams_.clear();
  if (!unsent_.empty()) links_.send_to_all({.published = Payload(std::exchange(unsent_, {}))});
  for (auto& [shard, stream] : streams_) {
    if (stream.known <= stream.delivered) continue;
    const bool may_still_come = now - stream.progress_at < config::down_after(node_.options);
    if (may_still_come && stream.ahead_bytes <= kAheadBytesMax) continue;
    stream = {.delivered = stream.known};
    report_missed(shard);
  }
}

void ShardMessages::report_missed(ShardId from) {
  const std::size_t closed = clients_.close_subscribers();
  if (closed == 0) return;
  node_.log(LogLevel::kWarning,
            "this node has missed messages that were published at shard {}. It closes the "
            "connections of {} subscribers, which must subscribe again",
            from.value(), closed);
}

}  // namespace holdfast::node
