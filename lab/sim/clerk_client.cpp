#include "sim/clerk_client.hpp"

#include <utility>

#include "base/check.hpp"
#include "base/overload.hpp"
#include "resp/reply_writer.hpp"
#include "sim/program.hpp"

namespace holdfast::sim {

namespace {

using client::ClerkCore;
using client::ClerkError;

// This is a kind of event, for Events::at().
constexpr std::uint64_t kAttemptTimeout = std::uint64_t{10} << 56;

}  // namespace

ClerkDriver::ClerkDriver(Cluster& cluster, std::uint64_t client, client::ClerkOptions options)
    : cluster_(cluster), client_(client), core_(cluster.addresses(), std::move(options)) {}

ClerkDriver::~ClerkDriver() {
  *alive_ = false;
  for (auto& [link, line] : lines_) line.drop();
}

void ClerkDriver::start(ClerkCore::Kind kind, std::vector<std::string> args, Callback callback) {
  CHECK(!callback_);
  callback_ = std::move(callback);
  drive(core_.start(cluster_.now(), kind, std::move(args)));
}

client::ClerkResult ClerkDriver::call(ClerkCore::Kind kind, std::vector<std::string> args) {
  std::optional<client::ClerkResult> result;
  start(kind, std::move(args), [&](client::ClerkResult done) { result = std::move(done); });
  cluster_.run_until([&] { return result.has_value(); }, std::chrono::hours(1));
  return std::move(result).value();
}

void ClerkDriver::drive(ClerkCore::Action action) {
  ++step_;
  awaits_reply_ = std::holds_alternative<ClerkCore::Send>(action);
  std::visit(Overload{[&](const ClerkCore::Connect& connect) { carry_out(connect); },
                      [&](const ClerkCore::Send& send) { carry_out(send); },
                      [&](const ClerkCore::Pause& pause) { wait(pause.until); },
                      [&](ClerkCore::Done& done) {
                        std::exchange(callback_, nullptr)(std::move(done.result));
                      }},
             action);
}

void ClerkDriver::carry_out(const ClerkCore::Connect& connect) {
  Line& next = line();
  next.drop();
  const auto node = cluster_.endpoint_at(connect.address);
  CHECK_MSG(node.has_value(),
            "a client was redirected to an unknown address: " + connect.address.to_string());
  next.node = node->node;
  next.streams = &node->streams();
  next.stream = node->connect(next, client_);
  wait(connect.until);
}

void ClerkDriver::carry_out(const ClerkCore::Send& send) {
  if (line().stream == 0)
    return drive(core_.disconnected(cluster_.now(), "the connection was closed"));
  std::string bytes;
  resp::write_request(send.args, bytes);
  line().streams->send_to_node(line().stream, bytes);
  wait(send.until);
}

void ClerkDriver::wait(Instant until) {
  cluster_.events().at(until, kAttemptTimeout | client_, [this, alive = alive_, step = step_] {
    if (*alive && step == step_ && callback_) drive(core_.timed_out(cluster_.now()));
  });
}

void ClerkDriver::Line::drop() {
  if (stream != 0) streams->close_by_client(std::exchange(stream, 0));
  parser = resp::ReplyParser();
}

void ClerkDriver::Line::stream_connected(StreamId id) {
  if (id == stream && this == &driver.line() && driver.callback_)
    driver.drive(driver.core_.connected(driver.cluster_.now()));
}

void ClerkDriver::Line::stream_received(StreamId id, std::string_view bytes) {
  // A late reply is ignored if the core is waiting or is connecting to another node.
  const auto is_awaited = [&] {
    return driver.awaits_reply_ && id == stream && this == &driver.line();
  };
  if (!is_awaited()) return;
  parser.feed(bytes);
  while (is_awaited()) {
    switch (parser.next()) {
      case resp::ReplyParser::Event::kNeedMore:
        return;
      case resp::ReplyParser::Event::kReply:
        driver.drive(driver.core_.received(driver.cluster_.now(), parser.take()));
        break;
      case resp::ReplyParser::Event::kError:
        throw Monitor::Violation("a node sent an invalid reply: " + parser.error());
    }
  }
}

void ClerkDriver::Line::stream_closed(StreamId id) {
  if (id != stream) return;
  stream = 0;
  parser = resp::ReplyParser();
  if (driver.callback_ && this == &driver.line())
    driver.drive(driver.core_.disconnected(driver.cluster_.now(), "the connection was closed"));
}

ClerkClient::ClerkClient(Cluster& cluster, Recorder& recorder, Operations operations,
                         std::uint64_t client, client::ClerkOptions options, Pace pace, Rng rng)
    : timers_(cluster.events()),
      recorder_(recorder),
      operations_(std::move(operations)),
      pace_(pace),
      rng_(rng),
      driver_(cluster, client, std::move(options)) {}

void ClerkClient::next() {
  if (stopped_) return;
  lincheck::Operation operation = operations_.next();
  const auto kind = is_read(operation) ? ClerkCore::Kind::kRead : ClerkCore::Kind::kWrite;
  auto command = command_of(operation);
  const auto id = recorder_.began(std::move(operation));
  driver_.start(kind, std::move(command),
                [this, id](const client::ClerkResult& result) { done(id, result); });
}

void ClerkClient::done(Recorder::OperationId id, const client::ClerkResult& result) {
  recorder_.asked(id, driver_.node());
  if (result) {
    recorder_.answered(id, *result);
  } else {
    switch (result.error().kind) {
      case ClerkError::Kind::kUnknown:
      case ClerkError::Kind::kSessionExpired:
        recorder_.lost(id);
        break;
      case ClerkError::Kind::kNotExecuted:
        recorder_.refused(id, result.error().text);
        break;
      case ClerkError::Kind::kRefused:
      case ClerkError::Kind::kProtocol:
        if (!is_version_error(result.error().text) &&
            !is_error(result.error().text, resp::ErrorCode::kOutOfMemory)) {
          throw Monitor::Violation("a node refused a valid command: " + result.error().text);
        }
        recorder_.refused(id, result.error().text);
        break;
    }
  }
  timers_.after(rng_.mostly_low(pace_.think_min, pace_.think_max), [this] { next(); });
}

}  // namespace holdfast::sim
