#pragma once

#include "node/channel/codec.hpp"

namespace holdfast::node {

struct QuestionMessage {
  static constexpr MessageType kType = MessageType::kQuestion;
  enum class Kind : std::uint8_t {
    kForNode,   // a client's command for the receiving node, like CLIENT LIST; see PeerQuestions
    kForShard,  // a write or a query for the receiver's shard; see ShardCalls
  };

  std::uint64_t number = 0;
  Kind kind = Kind::kForNode;
  std::vector<std::string_view> words;

  static auto fields(auto& m) { return std::tie(m.number, m.kind, m.words); }
};

struct AnswerMessage {
  static constexpr MessageType kType = MessageType::kAnswer;

  std::uint64_t number = 0;  // the QuestionMessage::number that this answers
  kv::Reply reply;
  // The answering node's catalog version after the command was executed.
  std::uint64_t catalog_version = 0;

  static auto fields(auto& m) { return std::tie(m.number, m.reply, m.catalog_version); }
};

}  // namespace holdfast::node
