#pragma once

#include <tuple>

#include "kv/core/pops.hpp"
#include "node/channel/message_type.hpp"

// These messages are announcements, which may be lost; see docs/internals/pops.md.
namespace holdfast::node {

// A process sends this to the other voters before the replies that the note counts as sent.
struct PopNoteMessage {
  static constexpr MessageType kType = MessageType::kPopNote;
  std::uint64_t process = 0;
  kv::PopNote note = {};
  static auto fields(auto& m) { return std::tie(m.process, m.note); }
};

// Asks a member for the last note that it has heard from a process that has ended.
struct PopInquiry {
  static constexpr MessageType kType = MessageType::kPopInquiry;
  std::uint64_t process = 0;
  static auto fields(auto& m) { return std::tie(m.process); }
};

struct PopInquiryAnswer {
  static constexpr MessageType kType = MessageType::kPopInquiryAnswer;
  std::uint64_t process = 0;
  kv::PopNote note = {};
  static auto fields(auto& m) { return std::tie(m.process, m.note); }
};

// A leader tells a node of another shard which pops of a process its shard holds.
struct PopReminder {
  static constexpr MessageType kType = MessageType::kPopReminder;
  NodeId node;  // as in kv::Pop
  std::uint64_t process = 0;
  NumberSet numbers = {};
  static auto fields(auto& m) { return std::tie(m.node, m.process, m.numbers); }
};

}  // namespace holdfast::node
