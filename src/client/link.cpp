#include "client/link.hpp"

#include <algorithm>
#include <utility>

#include "base/patience.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::client {
namespace {

constexpr Duration kWaitSlice = std::chrono::milliseconds(200);
constexpr Duration kWaitBeforeNotice = std::chrono::seconds(10);

std::string seconds_text(Duration time) {
  return std::to_string(time / std::chrono::seconds(1)) + " s";
}

}  // namespace

Link::Link(Environment& environment, const Server& server, Duration connect_time)
    : environment_(&environment), server_(server) {
  environment.stop_if_interrupted();
  const Instant until = environment.now() + stretched(connect_time);
  auto stream = environment.connect(server.address, server.access.tls.get(), until);
  if (!stream) throw lost(stream.error(), environment.now() >= until);
  stream_ = std::move(*stream);
  log_in(server.access);
}

void Link::log_in(const Access& access) {
  if (const Words login = access.auth_command(); !login.empty()) demand(login);
}

void Link::notice_hangs(Duration time, std::function<void()> while_waiting) {
  hang_time_ = time;
  while_waiting_ = std::move(while_waiting);
}

LinkLost Link::lost(const std::string& reason, bool is_silence) const {
  LinkLost failure(name() + ": " + reason);
  failure.is_silence = is_silence;
  return failure;
}

bool Link::transfer(Instant until) {
  environment_->stop_if_interrupted();
  const auto has_moved = stream_->transfer(arrived_, until);
  if (!has_moved) throw lost(has_moved.error(), false);
  return *has_moved;
}

// Whether the server answers PING on a new connection. Any reply counts, even NOAUTH. Silence on
// the existing connection does not show whether the server is dead or just busy.
bool Link::is_alive() const {
  try {
    Link(*environment_, {address(), {.tls = server_.access.tls}}, hang_time_)
        .call({"PING"}, hang_time_);
    return true;
  } catch (const LinkLost&) {
    return false;
  }
}

void Link::wait(Duration silence_max) {
  const Instant begin = environment_->now();
  Instant alive_at = begin;
  for (bool is_told = false; !transfer(environment_->now() + std::min(kWaitSlice, silence_max));) {
    const Duration silence = environment_->now() - begin;
    if (silence >= stretched(silence_max))
      throw lost("no answer for " + seconds_text(silence), true);
    if (silence >= kWaitBeforeNotice && !std::exchange(is_told, true)) {
      environment_->notice("waiting for " + name() + " to answer" + command_);
    }
    if (while_waiting_) while_waiting_();
    if (environment_->now() - alive_at < hang_time_) continue;
    if (!is_alive()) {
      if (transfer(environment_->now())) return;
      throw lost("it hangs, and has not answered for " + seconds_text(environment_->now() - begin),
                 true);
    }
    alive_at = environment_->now();
  }
}

void Link::send(std::string_view requests) {
  stream_->queue(requests);
  while (stream_->has_unsent()) wait(kSilenceMax);
}

void Link::send_command(const Words& words) {
  std::string request;
  resp::write_request(words, request);
  send(request);
}

resp::Value Link::receive(Duration silence_max) {
  using Event = resp::ReplyParser::Event;
  for (;;) {
    const Event event = parser_.next();
    if (event == Event::kReply) return parser_.take();
    if (event == Event::kError) throw lost("invalid reply: " + parser_.error(), false);
    while (arrived_.empty()) wait(silence_max);
    parser_.feed(arrived_);
    arrived_.clear();
  }
}

resp::Value Link::call(const Words& words, Duration silence_max) {
  send_command(words);
  command_ = " " + words[0] + (words[0] == "RAFT" ? " " + words.at(1) : "");
  resp::Value reply = receive(silence_max);
  command_.clear();
  return reply;
}

resp::Value Link::demand(const Words& words, Duration silence_max) {
  resp::Value reply = call(words, silence_max);
  throw_if_error(reply, words[0]);
  return reply;
}

void Link::throw_if_passing(const resp::Value& reply) const {
  const std::string* error = error_in(reply);
  if (error != nullptr && resp::classify_error(*error).is_passing())
    throw LinkLost(name() + ": " + *error, *error);
}

void Link::throw_if_error(const resp::Value& reply, std::string_view command) const {
  const std::string* error = error_in(reply);
  if (error == nullptr) return;
  throw_if_passing(reply);
  // Cut off the arguments that an "unknown command" error quotes: for AUTH, they are the password.
  const std::string cause = error->substr(0, error->find(", with args beginning with"));
  throw Failure(name() + " refuses " + std::string(command) + ": " + cause, cause);
}

std::string Link::receive_bytes(Duration time) {
  const Instant until = environment_->now() + time;
  while (arrived_.empty()) {
    transfer(std::min(until, environment_->now() + kWaitSlice));
    if (environment_->now() >= until) break;
  }
  return std::exchange(arrived_, {});
}

}  // namespace holdfast::client
