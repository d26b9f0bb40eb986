// Fuzzes the channel between nodes. Each input is used in three ways: as the fields of each message
// type, as a peer's frames, and as a script of losses, resets and restarts between two correct
// processes.

#include "node/channel_pair.hpp"
#include "node/forwarding/messages.hpp"
#include "node/pops/messages.hpp"

namespace holdfast::node {
namespace {

// A message that is accepted must survive being encoded and decoded again.
template <class M>
void check_message(std::string_view input) {
  const std::optional<M> message = decode_fields<M>(input);
  if (!message) return;
  std::string first;
  MessageWriter(first).put(*message);
  const std::optional<M> again = decode_fields<M>(first);
  CHECK(again.has_value());
  std::string second;
  MessageWriter(second).put(*again);
  CHECK(first == second);
}

template <class... Ms>
void check_messages(std::string_view input) {
  (check_message<Ms>(input), ...);
}

// Feeds the input to a process as frames from its peer. The frames need the process's session id,
// which a fuzzer can't guess. So the id is copied from the last frame that the process sent.
void feed_frames(std::string_view input) {
  ChannelProcess process(1);
  std::uint64_t id = 0;
  for (Reader in(input); !in.at_end();) {
    process.send("text");
    for (const replica::Outgoing& sent : process.turn())
      id = std::get<wire::ChannelFrame>(sent.message).from;
    const std::uint8_t flags = in.u8();
    const wire::ChannelFrame frame{.from = flags & 3U,
                                   .to = (flags & 4) == 0 ? id : 0,
                                   .has_ended = (flags & 8) != 0,
                                   .wants_answer = (flags & 16) != 0,
                                   .serial = in.u8(),
                                   .seen = in.u8(),
                                   .received = in.u8(),
                                   .early = in.u8(),
                                   .fragment = in.u8(),
                                   .bytes = Payload(std::string(in.raw(in.u8())))};
    process.channels.receive(ChannelProcess::kPeer, frame);
  }
}

void check_input(std::string_view input) {
  using namespace forwarded;
  check_messages<QuestionMessage, AnswerMessage, Attach, Detach, Dropped, Request, EndWait,
                 SubscriptionChange, Prefixes, Barrier, Results, ResultsTaken, Interrupted,
                 PopNoteMessage, PopInquiry, PopInquiryAnswer, PopReminder>(input);
  feed_frames(input);
  UnreliableChannel channel;
  for (Reader in(input); !in.at_end();) {
    const std::uint8_t action = in.u8();
    channel.step(action, in.u8());
  }
  channel.heal();
}

}  // namespace
}  // namespace holdfast::node

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  holdfast::node::check_input({reinterpret_cast<const char*>(data), size});
  return 0;
}
