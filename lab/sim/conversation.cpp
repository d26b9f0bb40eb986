#include "sim/conversation.hpp"

#include <utility>

#include "resp/reply_writer.hpp"
#include "sim/recorder.hpp"

namespace holdfast::sim {

Conversation::Conversation(Cluster& cluster, std::uint64_t client, NodeId node)
    : cluster_(cluster) {
  StreamEnd& end = *this;
  stream_ = cluster_.streams().connect(end, client, node);
}

Conversation::~Conversation() {
  if (stream_ != 0) cluster_.streams().close_by_client(stream_);
}

void Conversation::ask(const Commands& commands, Callback callback) {
  callback_ = std::move(callback);
  if (stream_ == 0) return finish(std::nullopt);
  replies_awaited_ = commands.size();
  for (const auto& words : commands) resp::write_request(words, unsent_);
  if (is_connected_) cluster_.streams().send_to_node(stream_, std::exchange(unsent_, {}));
}

void Conversation::finish(std::optional<resp::Value> reply) {
  if (callback_) std::exchange(callback_, nullptr)(std::move(reply));
}

void Conversation::stream_connected(StreamId id) {
  is_connected_ = true;
  if (!unsent_.empty()) cluster_.streams().send_to_node(id, std::exchange(unsent_, {}));
}

void Conversation::stream_received(StreamId /*id*/, std::string_view bytes) {
  parser_.feed(bytes);
  while (replies_awaited_ > 0 && parser_.next() == resp::ReplyParser::Event::kReply) {
    resp::Value reply = parser_.take();
    const std::string* error = error_text(reply);
    if (error != nullptr && error_.empty()) error_ = *error;
    if (--replies_awaited_ == 0) return finish(std::move(reply));
  }
}

void Conversation::stream_closed(StreamId /*id*/) {
  stream_ = 0;
  finish(std::nullopt);
}

}  // namespace holdfast::sim
