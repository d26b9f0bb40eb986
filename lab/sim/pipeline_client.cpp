#include "sim/pipeline_client.hpp"

#include <fmt/format.h>

#include <utility>

#include "resp/reply_writer.hpp"
#include "sim/program.hpp"

namespace holdfast::sim {

namespace {

constexpr Duration kReconnectPause = std::chrono::milliseconds(20);

// Returns the node that an error of the form "MOVED slot host:port" names.
std::optional<Endpoint> moved_to(World& world, const std::string& error) {
  if (!is_error(error, resp::ErrorCode::kMoved)) return std::nullopt;
  const auto address = Address::parse(resp::error_detail(error, 1));
  return address ? world.cluster().endpoint_at(*address) : std::nullopt;
}

}  // namespace

PipelineClient::PipelineClient(World& world, Recorder& recorder, Operations operations,
                               std::uint64_t client, PipelineOptions options, Pace pace, Rng rng)
    : world_(world),
      recorder_(recorder),
      operations_(std::move(operations)),
      client_(client),
      options_(options),
      pace_(pace),
      rng_(rng) {
  if (database_of(own_key('o', 0)) == 0) world.moves().keep_moving(own_key('o', 0));
}

PipelineClient::~PipelineClient() {
  if (stream_ != 0) node_.streams().close_by_client(stream_);
}

void PipelineClient::after(Duration time, void (PipelineClient::*next)()) {
  timers_.cancel();
  timers_.after(time, [this, next] { (this->*next)(); });
}

void PipelineClient::connect() {
  connect_to(world_.any_node(rng_));
}

void PipelineClient::connect_to(Endpoint node) {
  node_ = node;
  knows_slots_ = false;
  selected_ = 0;
  StreamEnd& end = *this;
  stream_ = node_.connect(end, client_);
  after(options_.reply_timeout, &PipelineClient::leave_connection);
}

// Sends the next commands. REQUIRES: the client is connected, and no reply is outstanding.
void PipelineClient::send_next() {
  timers_.cancel();
  if (options_.cluster_aware && !std::exchange(knows_slots_, true)) {
    outstanding_.push_back({.purpose = Purpose::kAskSlots, .command = {"CLUSTER", "SLOTS"}});
  } else if (!to_resend_.empty()) {
    outstanding_ = std::exchange(to_resend_, {});
  } else if (stopped_) {
    return;
  } else if (options_.exactly_once && !session_) {
    outstanding_.push_back({.purpose = Purpose::kOpenSession, .command = {"SESSION", "OPEN"}});
  } else {
    begin_burst();
  }
  send_outstanding();
}

void PipelineClient::begin_burst() {
  if (!options_.exactly_once && rng_.chance(0.15)) return begin_watched_count();
  const std::uint64_t depth = rng_.between(1, options_.depth_max);
  for (std::uint64_t i = 0; i < depth; ++i) {
    if (!options_.exactly_once && rng_.chance(0.4)) {
      add_own_key_operation();
    } else if (!options_.exactly_once && rng_.chance(0.2)) {
      add_expiring_operation();
    } else {
      add(operations_.next(), std::nullopt);
    }
  }
}

void PipelineClient::select_for(const std::string& key) {
  const std::uint32_t database = database_of(key);
  if (database == std::exchange(selected_, database)) return;
  outstanding_.push_back(
      {.purpose = Purpose::kSelect, .command = {"SELECT", std::to_string(database)}});
}

// The first number decides the database. Only database 0 has slots that move, and clients of shards
// in cluster mode use no other one.
std::string PipelineClient::own_key(char family, std::uint64_t number) const {
  const bool uses_slots = world_.plan().shards > 1 && (options_.cluster_aware || client_ % 2 == 0);
  return fmt::format("{}{}{{{}}}{}", family, uses_slots ? 0 : client_, client_, number);
}

void PipelineClient::add_own_key_operation() {
  const std::string key = own_key('o', own_key_);
  if (rng_.chance(0.5)) return add(lincheck::get(client_, key, 0), own_value_);
  const std::string value = operations_.fresh_value();
  own_value_ += value;
  add(lincheck::append(client_, key, value, 0), std::nullopt);
}

void PipelineClient::add(lincheck::Operation operation, std::optional<std::string> expected) {
  select_for(operation.keys.front());
  Request request{.command = command_of(operation), .expected = std::move(expected)};
  if (operation.keys.size() > 1 && rng_.chance(0.5)) {
    make_transaction(request, operation);
  } else if (rng_.chance(0.1)) {
    make_script(request, operation);
  }
  request.id = recorder_.began(std::move(operation));
  recorder_.asked(request.id, node_.node);
  if (options_.exactly_once) {
    const std::uint64_t lowest = request_ + 1 - outstanding_.size();
    std::vector<std::string> once{"ONCE", std::to_string(*session_), std::to_string(++request_),
                                  "ACK", std::to_string(lowest)};
    request.command.insert(request.command.begin(), once.begin(), once.end());
  }
  outstanding_.push_back(std::move(request));
}

void PipelineClient::send_outstanding() {
  std::string bytes;
  for (Request& request : outstanding_) {
    request.queued_answers = 0;
    request.queued_error.clear();
    for (const Words& words : request.queued) resp::write_request(words, bytes);
    resp::write_request(request.command, bytes);
  }
  node_.streams().send_to_node(stream_, bytes);
  after(options_.reply_timeout, &PipelineClient::leave_connection);
}

void PipelineClient::stream_connected(StreamId id) {
  if (id == stream_) send_next();
}

void PipelineClient::stream_received(StreamId id, std::string_view bytes) {
  if (id != stream_) return;
  parser_.feed(bytes);
  while (id == stream_ && !outstanding_.empty()) {
    switch (parser_.next()) {
      case resp::ReplyParser::Event::kNeedMore:
        return;
      case resp::ReplyParser::Event::kReply:
        take(parser_.take());
        break;
      case resp::ReplyParser::Event::kError:
        throw Monitor::Violation("a node sent an invalid reply: " + parser_.error());
    }
  }
}

void PipelineClient::stream_closed(StreamId id) {
  if (id != stream_) return;
  stream_ = 0;
  leave_connection();
}

// Closes the connection and opens another one later. The outstanding commands may or may not be
// executed.
void PipelineClient::leave_connection() {
  if (stream_ != 0) node_.streams().close_by_client(std::exchange(stream_, 0));
  parser_ = resp::ReplyParser();
  watched_.clear();
  timers_.cancel();
  for (Request& request : std::exchange(outstanding_, {})) {
    request.may_be_executed = true;
    settle(std::move(request), false, "the connection broke");
  }
  if (stopped_ && is_idle()) return;
  after(kReconnectPause, &PipelineClient::connect);
}

void PipelineClient::take(const resp::Value& reply) {
  const std::string* error = error_text(reply);
  if (Request& next = outstanding_.front(); next.queued_answers < next.queued.size()) {
    ++next.queued_answers;
    if (error != nullptr) next.queued_error = *error;
    return;
  }
  Request request = std::move(outstanding_.front());
  outstanding_.pop_front();
  if (error != nullptr) {
    const bool still_watches = request.purpose == Purpose::kReadWatched && !watched_.empty();
    watched_.clear();
    // The transaction was refused because of an error in a queued command, or because an earlier
    // WATCH was not answered.
    std::string why = *error;
    if (is_error(why, resp::ErrorCode::kExecAbort))
      why = request.queued_error.empty() ? resp::error_text(resp::ErrorCode::kTryAgain, {why})
                                         : request.queued_error;
    take_error(std::move(request), why);
    // The key would otherwise belong to the next transaction, which may be for another slot.
    if (still_watches && stream_ != 0 && !moved_to_) {
      outstanding_.push_back({.purpose = Purpose::kWatch, .command = {"UNWATCH"}});
      return send_outstanding();
    }
  } else {
    take_answer(request, reply);
  }
  if (!outstanding_.empty()) return;
  if (!watched_.empty()) return send_watched_count(reply);
  if (const auto node = std::exchange(moved_to_, std::nullopt)) {
    node_.streams().close_by_client(std::exchange(stream_, 0));
    parser_ = resp::ReplyParser();
    return connect_to(*node);
  }
  after(rng_.mostly_low(pace_.think_min, pace_.think_max), &PipelineClient::send_next);
}

void PipelineClient::take_answer(const Request& request, const resp::Value& reply) {
  switch (request.purpose) {
    case Purpose::kAskSlots:
    case Purpose::kSelect:
      return;
    case Purpose::kOpenSession:
      session_ = std::get<std::int64_t>(reply.value);
      request_ = 0;
      return;
    case Purpose::kWatch:
    case Purpose::kReadWatched:
      return;
    case Purpose::kSetExpiring:
      request.expiring->is_set = true;
      return;
    case Purpose::kGetExpiring:
      return check_expiring(*request.expiring, reply);
    case Purpose::kOperation:
      if (!request.queued.empty()) return take_execution(request, reply);
      check_own_key(request, reply);
      recorder_.answered(request.id, reply);
  }
}

// No other client writes this key, and the commands of a pipeline are executed in order.
void PipelineClient::check_own_key(const Request& request, const resp::Value& reply) const {
  if (!request.expected) return;
  const auto* bulk = std::get_if<resp::Value::Bulk>(&reply.value);
  const std::string found = bulk == nullptr ? std::string() : bulk->bytes;
  if (found == *request.expected) return;
  throw Monitor::Violation("a read did not see earlier writes of its pipeline: it found \"" +
                           found + "\" instead of \"" + *request.expected + "\"");
}

void PipelineClient::take_error(Request request, const std::string& error) {
  if (const auto node = moved_to(world_, error)) {
    if (!options_.cluster_aware)
      throw Monitor::Violation("a client without cluster mode got " + error);
    moved_to_ = node;
    return settle(std::move(request), true, error);
  }
  if (is_temporary_error(error)) {
    // A node that is not a member, or is damaged, may always refuse, so try another node. At a
    // joining node, the client waits until the run ends: it may have been removed meanwhile.
    if (stopped_ || is_error(error, resp::ErrorCode::kClusterDown) ||
        is_error(error, resp::ErrorCode::kDamaged))
      moved_to_ = world_.any_node(rng_);
    return settle(std::move(request), true, error);
  }
  // Until all nodes run the new version, there are no scripts, and there is only database 0. That
  // may last longer than the run, so the command is not sent again.
  if (is_version_error(error)) {
    const bool is_sent_again = options_.exactly_once && request.purpose == Purpose::kOperation;
    if (!is_sent_again) return settle(std::move(request), true, error);
    return request.may_be_executed ? recorder_.lost(request.id)
                                   : recorder_.refused(request.id, error);
  }
  if (is_unknown_error(error)) {
    request.may_be_executed = true;
    return settle(std::move(request), false, error);
  }
  if (options_.exactly_once && is_error(error, resp::ErrorCode::kNoSession)) {
    session_.reset();
    request.may_be_executed ? recorder_.lost(request.id) : recorder_.refused(request.id, error);
    return;
  }
  // The replies to a single burst can fill the session. Acknowledging them must make room.
  if (options_.exactly_once && is_error(error, resp::ErrorCode::kSessionFull)) {
    constexpr std::size_t kNumberAt = 2, kAckAt = 4;
    const std::string lowest =
        (to_resend_.empty() ? request : to_resend_.front()).command[kNumberAt];
    if (std::exchange(request.command[kAckAt], lowest) != lowest)
      return settle(std::move(request), true, error);
  }
  throw Monitor::Violation("a node refused a valid command: " + error);
}

// Ends a request that gets no reply on this connection: it is sent again, or its outcome is
// recorded.
void PipelineClient::settle(Request request, bool is_known_unexecuted, const std::string& why) {
  if (request.purpose == Purpose::kSetExpiring && expiring_ == request.expiring) expiring_.reset();
  if (request.purpose != Purpose::kOperation) return;
  if (options_.exactly_once) return to_resend_.push_back(std::move(request));
  forget_own_key();
  is_known_unexecuted ? recorder_.refused(request.id, why) : recorder_.lost(request.id);
}

// Continues with a new key of the client's own. The value of the old one is no longer known,
// because some appends may take effect late or never.
void PipelineClient::forget_own_key() {
  ++own_key_;
  own_value_.clear();
  for (Request& request : outstanding_) request.expected.reset();
}

}  // namespace holdfast::sim
