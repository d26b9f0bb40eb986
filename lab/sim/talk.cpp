#include "sim/talk.hpp"

#include <utility>

#include "resp/reply_writer.hpp"

namespace holdfast::sim {

Talk::Talk(Endpoint to, std::uint64_t client) : to_(to), stream_(to.connect(*this, client)) {}

void Talk::close() {
  if (is_open()) to_.streams().close_by_client(std::exchange(stream_, 0));
}

void Talk::send(const Commands& commands) {
  for (const client::Words& words : commands) resp::write_request(words, unsent_);
  if (is_connected_ && !unsent_.empty())
    to_.streams().send_to_node(stream_, std::exchange(unsent_, {}));
}

std::optional<resp::Value> Talk::receive(Duration timeout) {
  to_.cluster->run_until([this] { return has_news(); }, timeout);
  if (arrived_.empty()) return std::nullopt;
  resp::Value next = std::move(arrived_.front());
  arrived_.pop_front();
  return next;
}

std::optional<resp::Value> Talk::ask(const Commands& commands, Duration timeout) {
  send(commands);
  std::optional<resp::Value> reply;
  for (std::size_t left = commands.size(); left > 0; --left) {
    reply = receive(timeout);
    if (reply && !reply->is_error()) continue;
    if (reply) error_ = *client::error_in(*reply);
    close();
    arrived_.clear();
    return std::nullopt;
  }
  return reply;
}

void Talk::stream_connected(StreamId /*id*/) {
  is_connected_ = true;
  send({});
}

void Talk::stream_received(StreamId /*id*/, std::string_view bytes) {
  using Event = resp::ReplyParser::Event;
  parser_.feed(bytes);
  for (Event event = parser_.next(); event != Event::kNeedMore; event = parser_.next()) {
    if (event == Event::kError)
      throw Monitor::Violation("a node sent an invalid reply: " + parser_.error());
    arrived_.push_back(parser_.take());
  }
}

}  // namespace holdfast::sim
