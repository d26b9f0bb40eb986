#pragma once

#include "node/channel/channels.hpp"
#include "node/channel/question_messages.hpp"

namespace holdfast::node {

// Remote calls: asks a peer in any shard to execute a command at most once, and awaits the answer.
class Questions {
 public:
  using Kind = QuestionMessage::Kind;
  // Gets nullopt if no answer came. The peer may have executed the command anyway, or do so later.
  using Done = std::function<void(std::optional<AnswerMessage>)>;
  using Respond = std::function<void(kv::Reply)>;
  // `words` is not empty, and is valid during the call. `respond` may be kept and called later.
  using Responder = std::function<void(NodeId from, kv::Args words, const Respond& respond)>;

  Questions(Context& node, Channels& channels);

  // Calls `done` exactly once: when the answer arrives, when the peer is down or has been silent
  // for `silence_max`, or after the timeout `patience`. `done` is never called from within ask().
  void ask(NodeId peer, Kind kind, kv::Args words, Duration patience, Done done,
           Duration silence_max = Duration::max());
  void answer_with(Kind kind, Responder responder) { responders_[kind] = std::move(responder); }
  // Takes the questions that begin with this word, whatever their kind is. A peer without such a
  // responder answers a question of Kind::kForNode with an error. REQUIRES: the word is static.
  void answer_with(std::string_view word, Responder responder) {
    word_responders_[word] = std::move(responder);
  }

  void end_turn(Instant now);
  Instant next_deadline() const;

 private:
  struct Open {
    NodeId peer;
    Instant deadline;
    Duration silence_max;
    Done done;
  };

  void take_question(NodeId from, const QuestionMessage& question);
  void take_answer(NodeId from, AnswerMessage answer);
  const Responder* find_responder(const QuestionMessage& question) const;
  bool is_hopeless(const Open& open) const;

  Context& node_;
  Channels& channels_;
  std::map<Kind, Responder> responders_;
  std::map<std::string_view, Responder> word_responders_;
  std::map<std::uint64_t, Open> open_;  // by number
  std::uint64_t last_number_;           // starts above the numbers used before a restart
};

}  // namespace holdfast::node
