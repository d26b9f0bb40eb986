#include "node/exchange/peer_questions.hpp"

#include "base/codec.hpp"

namespace holdfast::node {

void PeerQuestions::ask(Clients& clients, replica::RequestKey key,
                        const frontend::AskPeers& question) {
  std::string bytes;
  Writer out(bytes);
  kv::put_command(question.words, out);
  const wire::Question message{++last_number_, Payload(std::move(bytes))};
  std::vector<replica::Outgoing> messages;
  messages.reserve(question.nodes.size());
  for (const NodeId peer : question.nodes) messages.push_back({peer, message});
  node_.send_later(std::move(messages));
  Open open{.clients = &clients,
            .key = key,
            .awaited = {question.nodes.begin(), question.nodes.end()},
            .replies = {},
            .combine = question.combine,
            .deadline = node_.now() + node_.options.replica.request_timeout};
  if (question.own_reply) open.replies.push_back(*question.own_reply);
  open_.emplace(message.number, std::move(open));
}

void PeerQuestions::receive(NodeId from, const wire::Question& question) {
  Reader in(question.words.view());
  std::vector<std::string_view> words;
  kv::get_command(in, words);
  if (!in.finished() || words.empty() || !node_.raft().membership().contains(from)) return;
  std::string bytes;
  Writer out(bytes);
  kv::encode(frontend::answer_peer(words, settings_, services_, node_.now()), out);
  node_.send_later({{from, wire::Answer{question.number, Payload(std::move(bytes))}}});
}

void PeerQuestions::receive(NodeId from, const wire::Answer& answer) {
  const auto open = open_.find(answer.number);
  if (open == open_.end() || open->second.awaited.erase(from) == 0) return;
  Reader in(answer.reply.view());
  kv::Reply reply = kv::decode_reply(in);
  if (in.finished()) open->second.replies.push_back(std::move(reply));
}

void PeerQuestions::end_turn(Instant now) {
  for (auto at = open_.begin(); at != open_.end();) {
    std::erase_if(at->second.awaited, [&](NodeId peer) { return !node_.is_up(peer); });
    if (!at->second.awaited.empty() && now < at->second.deadline) {
      ++at;
      continue;
    }
    Open done = std::move(at->second);
    at = open_.erase(at);
    // The client may ask its next question within this call.
    done.clients->complete(now, {done.key, done.combine(std::move(done.replies))});
  }
}

}  // namespace holdfast::node
