#pragma once

#include <map>

#include "node/channel/question_messages.hpp"
#include "wire/messages.hpp"

namespace holdfast::node {

// Translates questions and answers for releases up to 0.4.0, which have no channels. Nothing is
// added here.
class OlderQuestions {
 public:
  // Returns nullopt if such a peer would take the question for one of the other kind.
  static std::optional<wire::Question> encode(NodeId to, const QuestionMessage& question);
  static wire::Answer encode(NodeId to, const AnswerMessage& answer);
  // These return nullopt if the message is malformed, or may repeat a write.
  std::optional<QuestionMessage> decode(NodeId from, const wire::Question& question);
  static std::optional<AnswerMessage> decode(NodeId from, const wire::Answer& answer);
  // The peer may be a new process, whose clock was set back.
  void introduced(NodeId peer) { last_numbers_.erase(peer); }

 private:
  std::map<NodeId, std::uint64_t> last_numbers_;
};

}  // namespace holdfast::node
