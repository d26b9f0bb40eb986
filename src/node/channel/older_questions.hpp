#pragma once

#include <optional>

#include "node/channel/question_messages.hpp"
#include "wire/messages.hpp"

// Releases up to 0.4.0 have no channels. These functions translate questions and answers for
// cluster members that run such a release. Those members ask only QuestionMessage::Kind::kForNode.

namespace holdfast::node {

wire::Question to_older(const QuestionMessage& question);
wire::Answer to_older(const AnswerMessage& answer);
QuestionMessage from_older(const wire::Question& question);
std::optional<AnswerMessage> from_older(const wire::Answer& answer);  // nullopt if it is malformed

}  // namespace holdfast::node
