#include "node/pops/witness.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/patience.hpp"

namespace holdfast::node {
namespace {

void take_if_newer(kv::PopNote& known, kv::PopNote note) {
  if (note.serial > known.serial) known = std::move(note);
}

}  // namespace

Witness::Witness(Context& node, Channels& channels)
    : node_(node),
      channels_(channels),
      topic_(node.own_writes.add(
          {.needs = kv::feature::kHolds, .write_missing = [this] { testify(); }})) {
  channels.on<PopNoteMessage>([this](NodeId from, PopNoteMessage&& message) {
    Heard& heard = heard_of(message.process);
    heard.node = from;
    take_if_newer(heard.note, std::move(message.note));
  });
  channels.on<PopInquiry>([this](NodeId from, PopInquiry inquiry) {
    channels_.announce(from, PopInquiryAnswer{inquiry.process, heard_of(inquiry.process).note});
  });
  channels.on<PopInquiryAnswer>([this](NodeId from, PopInquiryAnswer&& answer) {
    Heard& heard = heard_of(answer.process);
    heard.answered.insert(from);
    take_if_newer(heard.note, std::move(answer.note));
  });
}

void Witness::tell(std::uint64_t process, const kv::PopNote& note) {
  const PopNoteMessage message{process, note};
  for (const raft::Member& member : node_.raft().membership().members) {
    if (member.id != node_.options.id && (member.votes || member.voted))
      channels_.announce(member.id, message);
  }
}

Witness::Heard& Witness::heard_of(std::uint64_t process) {
  const auto found = std::ranges::find(heard_, process, &Heard::process);
  if (found != heard_.end()) return *found;
  if (heard_.size() == kv::Testimonies::kProcessesMax) heard_.pop_front();
  return heard_.emplace_back(process);
}

bool Witness::is_gone(const Heard& heard) const {
  const auto newest_first = heard_ | std::views::reverse;
  return !node_.is_up(heard.node) ||
         std::ranges::find(newest_first, heard.node, &Heard::node)->process != heard.process;
}

// Logs the note of a process that is gone, so that it survives if this node restarts before that
// node is back.
void Witness::testify() {
  for (const Heard& heard : heard_) {
    if (!heard.node || heard.note.serial <= heard.logged_serial || !is_gone(heard)) continue;
    const auto done = [this, process = heard.process,
                       serial = heard.note.serial](const kv::Reply& reply) {
      if (!reply.is_error()) heard_of(process).logged_serial = serial;
    };
    node_.own_writes.submit(topic_, kv::Testimony{heard.process, heard.note}.words(), done);
  }
}

// A member that has not answered may have heard a later note than the others. So the inquiry waits
// for each member that is up, and gives the others time to connect.
std::optional<kv::PopNote> Witness::inquire(Instant now, std::uint64_t process) {
  Heard& heard = heard_of(process);
  if (!heard.asked_at) heard.asked_at = now;
  const bool have_all_connected = now >= *heard.asked_at + stretched(kTimeForMembersToConnect);
  bool is_complete = true;
  for (const raft::Member& member : node_.raft().membership().members) {
    if (member.id == node_.options.id || heard.answered.contains(member.id)) continue;
    channels_.announce(member.id, PopInquiry{process});
    if (!have_all_connected || node_.is_up(member.id)) is_complete = false;
  }
  if (!is_complete) return std::nullopt;
  take_if_newer(heard.note, node_.replica.machine().testimonies().note_of(process));
  return heard.note;
}

}  // namespace holdfast::node
