#include "frontend/replies/reply_queue.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "frontend/replies/reply_writer.hpp"

namespace holdfast::frontend {

std::uint64_t ReplyQueue::expect(Path path, Form form, std::size_t request_bytes,
                                 const kv::Command& row) {
  places_.emplace_back(std::nullopt, path, form, request_bytes, &row);
  ++waiting_[static_cast<std::size_t>(path)];
  request_bytes_ += request_bytes;
  return first_ + places_.size() - 1;
}

void ReplyQueue::put(kv::Reply reply, Form form) {
  const std::size_t bytes = frontend::reply_bytes(reply);
  const bool is_early = unanswered() > 0 && form.protocol == places_.back().form.protocol;
  places_.push_back({std::move(reply), Path::kRead, form, bytes, {}});
  reply_bytes_ += bytes;
  if (!is_early) let_messages_follow_last();
}

void ReplyQueue::complete(std::uint64_t request, kv::Reply&& reply) {
  CHECK(request >= first_ && request - first_ < places_.size());
  Place& place = places_[request - first_];
  CHECK(!place.reply.has_value());
  --waiting_[static_cast<std::size_t>(place.path)];
  request_bytes_ -= place.bytes;
  place.bytes = frontend::reply_bytes(reply);
  place.reply = std::move(reply);
  reply_bytes_ += place.bytes;
  const bool is_early = !places_.front().reply && place.reply->is_error();
  if (!is_early) last_complete_ = std::max(last_complete_, request);
  recent_reply_bytes_ = std::max(place.bytes, recent_reply_bytes_ - recent_reply_bytes_ / 8);
}

void ReplyQueue::complete(std::uint64_t request, std::shared_ptr<PageBuffer> encoded) {
  complete(request, kv::Reply::null());
  Place& place = places_[request - first_];
  if (place.form.silent) return;
  reply_bytes_ += encoded->size();
  recent_reply_bytes_ = std::max(recent_reply_bytes_, encoded->size());
  place.encoded = std::move(encoded);
}

std::set<std::uint64_t> ReplyQueue::unanswered_requests() const {
  std::set<std::uint64_t> requests;
  for (std::size_t at = 0; at < places_.size(); ++at) {
    if (!places_[at].reply) requests.insert(first_ + at);
  }
  return requests;
}

void ReplyQueue::drop_last() {
  const Place& place = places_.back();
  CHECK(!place.reply.has_value());
  --waiting_[static_cast<std::size_t>(place.path)];
  request_bytes_ -= place.bytes;
  places_.pop_back();
}

void ReplyQueue::put_message(std::string_view message, std::string& out) {
  if (!holds_messages_back()) {
    out += message;
    return;
  }
  Place& place = places_[last_complete_ - first_];
  place.messages += message;
  place.bytes += message.size();
  reply_bytes_ += message.size();
}

void ReplyQueue::write_to(SplicedText& out, std::size_t out_bytes_max) {
  constexpr std::size_t kReservedBytesMax = 16 << 10;
  while (!places_.empty() && places_.front().reply && out.size() < out_bytes_max) {
    const Place& place = places_.front();
    // The replies to a pipeline mostly come together, and have similar sizes.
    if (out.empty() && places_.size() > 1) {
      out.text().reserve(std::min(places_.size() * place.bytes, kReservedBytesMax));
    }
    if (place.encoded) {
      reply_bytes_ -= place.encoded->take(out_bytes_max - out.size(), out.text());
      if (place.encoded->size() > 0) return;
    } else if (!place.form.silent) {
      splice_reply(*place.reply, place.form.protocol, out);
    }
    if (!place.messages.empty()) out.text() += place.messages;
    reply_bytes_ -= place.bytes;
    places_.pop_front();
    ++first_;
  }
}

void ReplyQueue::discard_due() {
  for (; !places_.empty() && places_.front().reply; ++first_) {
    const Place& place = places_.front();
    reply_bytes_ -= place.bytes + (place.encoded ? place.encoded->size() : 0);
    places_.pop_front();
  }
}

std::size_t ReplyQueue::bytes() const {
  return request_bytes_ + reply_bytes_ + unanswered() * recent_reply_bytes_;
}

}  // namespace holdfast::frontend
