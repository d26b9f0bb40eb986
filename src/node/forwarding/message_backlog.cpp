#include "node/forwarding/message_backlog.hpp"

namespace holdfast::node {
namespace {

constexpr Duration kBacklogAgeMax = std::chrono::seconds(30);

std::size_t backlog_bytes_of(const MessageBacklog::Kept& kept) {
  constexpr std::size_t kOverhead = 192;
  return kOverhead + kept.message.channel.size() + kept.message.text.size();
}

}  // namespace

void MessageBacklog::begin_after(Index index) {
  *this = {};
  forgotten_ = forwarded::Position::after(index);
}

const forwarded::Published& MessageBacklog::add(Instant now,
                                                const replica::Notice::Published& message) {
  last_ = {message.index, message.index == last_.entry ? last_.message + 1 : 1};
  kept_.push_back({{last_, message.channel, Payload(message.text), message.is_sharded}, now});
  bytes_ += backlog_bytes_of(kept_.back());
  return kept_.back().message;
}

void MessageBacklog::trim(Instant now, std::size_t bytes_max) {
  while (!kept_.empty() && ((bytes_ > bytes_max && kept_.size() > 1) ||
                            now - kept_.front().added_at > kBacklogAgeMax)) {
    bytes_ -= backlog_bytes_of(kept_.front());
    forgotten_ = std::max(forgotten_, kept_.front().message.at);
    kept_.pop_front();
  }
}

}  // namespace holdfast::node
