#include "node/core/own_writes.hpp"

#include <utility>

#include "kv/request/transaction.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

namespace {

constexpr std::uint64_t kOwnClient = UINT64_MAX;  // no connection has this number
constexpr Duration kOwnWritePause = std::chrono::seconds(1);

}  // namespace

OwnWrites::TopicId OwnWrites::add(Topic topic) {
  topics_.push_back({.topic = std::move(topic)});
  return TopicId{topics_.size() - 1};
}

void OwnWrites::submit(TopicId topic, const std::vector<std::string>& words, Done done) {
  const std::vector<std::string_view> views(words.begin(), words.end());
  node_.replica.submit_write(node_.submission_time(), {kOwnClient, ++last_request_},
                             kv::parse_logged_call(views));
  open_.emplace(last_request_, OpenWrite{topic, std::move(done)});
  ++topics_[std::to_underlying(topic)].under_way;
  node_.has_work = has_submitted_ = true;
}

std::size_t OwnWrites::under_way(TopicId topic) const {
  return topics_[std::to_underlying(topic)].under_way;
}

bool OwnWrites::end_turn(Instant now) {
  for (TopicState& state : topics_) {
    Topic& topic = state.topic;
    if (std::exchange(topic.begins_at_once, false)) topic.write_missing();
    if (!topic.write_missing || state.under_way > 0 || now < state.paused_until) continue;
    if (!kv::has(node_.rules(), topic.needs) || !node_.replica.is_current()) continue;
    topic.write_missing();
    if (state.under_way > 0) state.paused_until = now + kOwnWritePause;
  }
  return std::exchange(has_submitted_, false);
}

void OwnWrites::completed(std::span<const replica::Completion> completions) {
  if (open_.empty()) return;
  for (const replica::Completion& completion : completions) {
    if (completion.key.client != kOwnClient) continue;
    const OpenWrite write = std::move(open_.at(completion.key.request));
    open_.erase(completion.key.request);
    --topics_[std::to_underlying(write.topic)].under_way;
    if (write.done) write.done(completion.reply);
  }
}

}  // namespace holdfast::node
