#pragma once

#include <deque>
#include <string>
#include <vector>

#include "raft/messages.hpp"

namespace holdfast::raft {

// Reads a message as a script writes it (see explore/message_text.hpp).
Message parse_message(const std::vector<std::string>& words);
// Whether the message has this name and these fields.
bool matches(const Message& message, const std::vector<std::string>& words);
// The messages on the wire, one line each.
std::string list(const std::deque<Envelope>& wire);

}  // namespace holdfast::raft
