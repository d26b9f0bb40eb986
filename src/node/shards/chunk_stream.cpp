#include "node/shards/chunk_stream.hpp"

#include "frontend/text.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {

namespace {

constexpr Duration kChunkPatience = std::chrono::seconds(2);
constexpr Duration kChunkRetryPause = std::chrono::milliseconds(20);
constexpr Duration kChunkSilenceMax = std::chrono::seconds(10);

}  // namespace

ChunkStream::ChunkStream(Context& node, ShardLinks& links, ShardCalls& calls, ShardId to,
                         Index step)
    : node_(node), links_(links), calls_(calls), to_(to), step_(step) {}

void ChunkStream::add(std::string_view name, std::vector<std::string> arguments) {
  if (unconfirmed_.empty()) progress_at_ = node_.now();
  arguments.insert(arguments.begin(),
                   {std::string(name), std::to_string(node_.replica.machine().shards().own.value()),
                    std::to_string(step_.value()), std::to_string(first_ + unconfirmed_.size())});
  window_.added(arguments.back().size());
  unconfirmed_.push_back(std::move(arguments));
}

void ChunkStream::end_turn(Instant now) {
  if (unconfirmed_.empty() || now < paused_until_) return;
  if (now - progress_at_ > kChunkSilenceMax)
    failure_ = last_error_.empty() ? "it does not answer" : last_error_;
  const NodeId peer = links_.contact_of(to_);
  if (!peer) paused_until_ = now + kChunkRetryPause;
  for (; peer && next_ < first_ + unconfirmed_.size(); ++next_) send(peer, next_, now);
}

Instant ChunkStream::next_deadline() const {
  const bool waits = next_ < first_ + unconfirmed_.size() && paused_until_ > node_.now();
  return waits ? paused_until_ : Instant::max();
}

void ChunkStream::send(NodeId peer, std::uint64_t number, Instant now) {
  const auto answered = [this, number, now, sent_in = *attempt_,
                         alive = std::weak_ptr(attempt_)](const ShardCalls::Result& result) {
    if (alive.expired() || number < first_) return;
    node_.has_work = true;
    const auto* error = std::get_if<kv::Reply::Error>(&result.reply.value);
    if (error == nullptr) return confirm(number, result.reply, node_.now() - now);
    if (!resp::classify_error(error->text).is_passing())
      failure_ = error->text.substr(error->text.starts_with("ERR ") ? 4 : 0);
    if (sent_in != *attempt_) return;
    ++*attempt_;
    last_error_ = error->text;
    next_ = first_;
    paused_until_ = node_.now() + kChunkRetryPause;
  };
  const std::vector<std::string>& words = unconfirmed_[number - first_];
  calls_.call(peer, frontend::views(words), kChunkPatience + raft::travel_time(words.back().size()),
              answered);
}

void ChunkStream::confirm(std::uint64_t number, const kv::Reply& reply, Duration took) {
  const std::uint64_t bytes = unconfirmed_[number - first_].back().size();
  if (const auto took_us = took / std::chrono::microseconds(1); took_us > 0) {
    bytes_per_second_ =
        std::max(bytes_per_second_, bytes * 1'000'000 / static_cast<std::uint64_t>(took_us));
  }
  for (; first_ <= number; ++first_) {
    links_.note_sent(unconfirmed_.front().back().size());
    window_.confirmed(unconfirmed_.front().back().size(), took);
    unconfirmed_.pop_front();
  }
  if (number > 0) links_.note_trouble({});
  next_ = std::max(next_, first_);
  progress_at_ = node_.now();
  last_reply_ = bytes_in(reply);
}

}  // namespace holdfast::node
