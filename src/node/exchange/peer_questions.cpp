#include "node/exchange/peer_questions.hpp"

namespace holdfast::node {

PeerQuestions::PeerQuestions(Context& node, Questions& questions,
                             const frontend::Settings& settings, frontend::NodeServices& services)
    : node_(node), questions_(questions) {
  questions.answer_with(Questions::Kind::kForNode,
                        [&](NodeId from, kv::Args words, const Questions::Respond& respond) {
                          if (shard_of(from) || node.raft().membership().contains(from))
                            respond(frontend::answer_peer(words, settings, services, node.now()));
                        });
}

void PeerQuestions::ask(Clients& clients, replica::RequestKey key,
                        const frontend::AskPeers& question) {
  Open& open = open_.emplace_back(
      Open{&clients, key, question.nodes.size(), {}, question.combine, question.if_unanswered});
  if (question.own_reply) open.replies.push_back(*question.own_reply);
  const auto answered = [&open](std::optional<AnswerMessage> answer) {
    --open.awaited;
    open.lacks_answer |= !answer;
    if (answer) open.replies.push_back(std::move(answer->reply));
  };
  for (const NodeId peer : question.nodes) {
    questions_.ask(peer, Questions::Kind::kForNode, question.words,
                   node_.options.replica.request_timeout, answered);
  }
  node_.has_work = true;
}

void PeerQuestions::end_turn(Instant now) {
  for (auto at = open_.begin(); at != open_.end();) {
    if (at->awaited > 0) {
      ++at;
      continue;
    }
    Open done = std::move(*at);
    at = open_.erase(at);
    kv::Reply reply = done.lacks_answer && done.if_unanswered
                          ? std::move(*done.if_unanswered)
                          : done.combine(std::move(done.replies));
    // This may re-enter ask() with the client's next command, so the entry was erased first.
    done.clients->complete(now, {done.key, std::move(reply)});
  }
}

}  // namespace holdfast::node
