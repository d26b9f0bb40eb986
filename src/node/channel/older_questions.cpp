#include "node/channel/older_questions.hpp"

#include "base/slot.hpp"
#include "kv/core/batch.hpp"

namespace holdfast::node {

namespace {

QuestionMessage::Kind only_kind_of(NodeId peer) {
  return shard_of(peer) ? QuestionMessage::Kind::kForShard : QuestionMessage::Kind::kForNode;
}

}  // namespace

std::optional<wire::Question> OlderQuestions::encode(NodeId to, const QuestionMessage& question) {
  if (question.kind != only_kind_of(to)) return std::nullopt;
  return wire::Question{question.number, Payload(kv::encoded_command(question.words))};
}

wire::Answer OlderQuestions::encode(NodeId to, const AnswerMessage& answer) {
  std::string bytes;
  Writer out(bytes);
  if (shard_of(to)) out.put(answer.catalog_version);
  kv::encode(answer.reply, out);
  return {answer.number, Payload(std::move(bytes))};
}

std::optional<QuestionMessage> OlderQuestions::decode(NodeId from, const wire::Question& question) {
  if (shard_of(from)) {
    if (question.number <= last_numbers_[from]) return std::nullopt;
    last_numbers_[from] = question.number;
  }
  return QuestionMessage{question.number, only_kind_of(from),
                         kv::decoded_command(question.words.view())};
}

std::optional<AnswerMessage> OlderQuestions::decode(NodeId from, const wire::Answer& answer) {
  Reader in(answer.reply.view());
  const std::uint64_t catalog_version = shard_of(from) ? in.u64() : 0;
  kv::Reply reply = kv::decode_reply(in);
  if (!in.finished()) return std::nullopt;
  return AnswerMessage{answer.number, std::move(reply), catalog_version};
}

}  // namespace holdfast::node
