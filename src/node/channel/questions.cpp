#include "node/channel/questions.hpp"

#include <algorithm>
#include <ranges>

#include "kv/shards/shard_state.hpp"

namespace holdfast::node {

Questions::Questions(Context& node, Channels& channels)
    : node_(node), channels_(channels), last_number_(node.unix_ms() << 16) {
  channels.on<QuestionMessage>(std::bind_front(&Questions::take_question, this));
  channels.on<AnswerMessage>(std::bind_front(&Questions::take_answer, this));
  channels.on_reset([this](NodeId peer) {
    for (Open& open : open_ | std::views::values) {
      if (open.peer == peer) open.deadline = Instant();
    }
  });
}

void Questions::ask(NodeId peer, Kind kind, kv::Args words, Duration patience, Done done,
                    Duration silence_max) {
  const QuestionMessage question{++last_number_, kind, {words.begin(), words.end()}};
  channels_.send(peer, question);
  open_.emplace(question.number, Open{peer, node_.now() + patience, silence_max, std::move(done)});
}

const Questions::Responder* Questions::find_responder(const QuestionMessage& question) const {
  if (question.words.empty()) return nullptr;
  const auto by_word = word_responders_.find(question.words[0]);
  if (by_word != word_responders_.end()) return &by_word->second;
  const auto by_kind = responders_.find(question.kind);
  return by_kind == responders_.end() ? nullptr : &by_kind->second;
}

void Questions::take_question(NodeId from, const QuestionMessage& question) {
  const Responder* responder = find_responder(question);
  if (responder == nullptr) return;
  (*responder)(from, question.words, [this, from, number = question.number](kv::Reply reply) {
    const AnswerMessage answer{number, std::move(reply),
                               node_.replica.machine().shards().catalog_version};
    channels_.send(from, answer);
  });
}

void Questions::take_answer(NodeId from, AnswerMessage answer) {
  const auto open = open_.find(answer.number);
  if (open != open_.end() && open->second.peer == from)
    open_.extract(open).mapped().done(std::move(answer));
}

bool Questions::is_hopeless(const Open& open) const {
  return !node_.environment.is_connected(open.peer) ||
         channels_.silence(open.peer) >
             std::min(open.silence_max, config::down_after(node_.options));
}

// Fails the questions that have timed out or whose peer is down. A new question that a callback
// asks is left for a later turn, so that the loop ends.
void Questions::end_turn(Instant now) {
  const std::uint64_t last = last_number_;
  for (auto at = open_.begin(); at != open_.end() && at->first <= last;) {
    const auto open = at++;
    if (now >= open->second.deadline || is_hopeless(open->second))
      open_.extract(open).mapped().done(std::nullopt);
  }
}

Instant Questions::next_deadline() const {
  Instant next = Instant::max();
  for (const Open& open : open_ | std::views::values) next = std::min(next, open.deadline);
  return next;
}

}  // namespace holdfast::node
