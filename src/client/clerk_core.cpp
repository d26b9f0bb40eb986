#include "client/clerk_core.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.hpp"
#include "base/planted.hpp"

namespace holdfast::client {

namespace {

// For this long after a failure, the clerk lets nodes forward commands to the leader. A redirect
// might lead back to the node that failed.
constexpr Duration kAvoidRedirectsTime = std::chrono::seconds(10);

bool has_prefix(const std::string& error, std::string_view prefix) {
  return error.starts_with(prefix) && error.size() > prefix.size() && error[prefix.size()] == ' ';
}

// Whether the node refused the command for a temporary reason. The command was not executed, so
// another node, or a later attempt, may succeed.
bool is_temporary(const std::string& error) {
  constexpr std::array<std::string_view, 5> kPrefixes{"CLUSTERDOWN", "TRYAGAIN", "LOADING",
                                                      "MASTERDOWN", "MISCONF"};
  return std::ranges::any_of(kPrefixes, [&](auto prefix) { return has_prefix(error, prefix); }) ||
         error == "ERR max number of clients reached";
}

// Whether the node refused the command because of its own memory, settings or version. This does
// not tell whether an earlier attempt was executed by another node.
bool is_about_node(const std::string& error) {
  return has_prefix(error, "OOM") ||
         error.find(" is longer than the limit of ") != std::string::npos ||
         error.find(" as soon as all nodes run a version ") != std::string::npos;
}

// "MOVED slot host:port"
std::optional<Address> moved_to(const std::string& error) {
  return Address::parse(std::string_view(error).substr(error.rfind(' ') + 1));
}

const std::string* error_text(const resp::Value& reply) {
  const auto* error = std::get_if<resp::Value::Error>(&reply.value);
  return error == nullptr ? nullptr : &error->text;
}

}  // namespace

ClerkCore::ClerkCore(std::vector<Address> endpoints, ClerkOptions options)
    : endpoints_(std::move(endpoints)),
      options_(std::move(options)),
      prng_(options_.seed),
      endpoint_(0),
      pause_(options_.pause_min) {
  CHECK(!endpoints_.empty());
  if (options_.access.password.empty()) options_.access.password = options_.password;
  endpoint_ = prng_.below(endpoints_.size());
}

ClerkCore::Action ClerkCore::start(Instant now, Kind kind, std::vector<std::string> args) {
  CHECK(stage_ == Stage::kIdle);
  kind_ = kind;
  args_ = std::move(args);
  awaits_reply_ = may_be_executed_ = false;
  deadline_ = now + options_.deadline;
  failures_ = 0;
  pause_ = options_.pause_min;
  last_reason_ = "no attempt was made";
  ++request_;
  return next(now);
}

ClerkCore::Action ClerkCore::next(Instant now) {
  if (now >= deadline_) return give_up();
  if (!is_connected_) {
    stage_ = Stage::kConnecting;
    return Connect{target(), std::min(deadline_, now + options_.try_timeout)};
  }
  if (!is_authenticated_ && !options_.access.password.empty()) {
    return send(now, Stage::kAuth, options_.access.auth_command());
  }
  if (!has_sent_slots_ && now >= avoid_redirects_until_)
    return send(now, Stage::kClusterSlots, {"CLUSTER", "SLOTS"});
  if (kind_ == Kind::kWrite && !session_)
    return send(now, Stage::kSessionOpen, {"SESSION", "OPEN"});
  return send_request(now);
}

ClerkCore::Action ClerkCore::send(Instant now, Stage stage, std::vector<std::string> args) {
  stage_ = stage;
  return Send{std::move(args), std::min(deadline_, now + options_.try_timeout)};
}

// The ACK lets the cluster forget the replies of all earlier requests. They are no longer needed,
// because a clerk runs one command at a time.
ClerkCore::Action ClerkCore::send_request(Instant now) {
  awaits_reply_ = true;
  if (planted(Bug::kRetryUnderNewNumber) && may_be_executed_) ++request_;
  std::vector<std::string> args;
  if (kind_ == Kind::kWrite) {
    const std::string number = std::to_string(request_);
    args = {"ONCE", std::to_string(*session_), number, "ACK", number};
  }
  args.insert(args.end(), args_.begin(), args_.end());
  return send(now, Stage::kRequest, std::move(args));
}

ClerkCore::Action ClerkCore::connected(Instant now) {
  CHECK(stage_ == Stage::kConnecting);
  is_connected_ = true;
  is_authenticated_ = has_sent_slots_ = false;
  return next(now);
}

ClerkCore::Action ClerkCore::disconnected(Instant now, const std::string& reason) {
  CHECK(stage_ != Stage::kIdle);
  if (std::exchange(awaits_reply_, false)) may_be_executed_ = true;
  return try_next_node(now, target().to_string() + ": " + reason);
}

ClerkCore::Action ClerkCore::timed_out(Instant now) {
  if (stage_ == Stage::kPausing) return next(now);
  return disconnected(now, "no reply in time");
}

ClerkCore::Action ClerkCore::received(Instant now, resp::Value reply) {
  const std::string* error = error_text(reply);
  if (error != nullptr && is_temporary(*error)) {
    awaits_reply_ = false;
    return try_next_node(now, target().to_string() + ": " + *error);
  }
  switch (stage_) {
    case Stage::kAuth:
      if (error != nullptr) return fail_authentication(*error);
      is_authenticated_ = true;
      return next(now);
    case Stage::kClusterSlots:
      // An error reply does not matter here: the node may still accept the command itself.
      has_sent_slots_ = true;
      return next(now);
    case Stage::kSessionOpen:
      return session_opened(now, reply);
    case Stage::kRequest:
      if (error != nullptr) return request_error(now, *error);
      return finish(std::move(reply));
    default:
      return fail(ClerkError::Kind::kProtocol, "the server sent a reply without a request");
  }
}

ClerkCore::Action ClerkCore::session_opened(Instant now, const resp::Value& reply) {
  if (const std::string* error = error_text(reply)) {
    // If the lost session was opened, it stays unused and expires.
    if (has_prefix(*error, "UNKNOWN")) return next(now);
    return fail(ClerkError::Kind::kRefused, *error);
  }
  const auto* id = std::get_if<std::int64_t>(&reply.value);
  if (id == nullptr) return fail(ClerkError::Kind::kProtocol, "SESSION OPEN returned no number");
  session_ = *id;
  request_ = 1;
  return next(now);
}

ClerkCore::Action ClerkCore::request_error(Instant now, const std::string& text) {
  awaits_reply_ = false;
  if (has_prefix(text, "MOVED")) return follow_redirect(now, text);
  if (has_prefix(text, "UNKNOWN")) {
    may_be_executed_ = true;
    return try_next_node(now, text);
  }
  if (has_prefix(text, "NOSESSION")) return session_gone(now, text);
  if (has_prefix(text, "NOAUTH")) return fail_authentication(text);
  if (has_prefix(text, "STALEREQUEST") || has_prefix(text, "REQUESTREUSED")) {
    return fail(ClerkError::Kind::kProtocol, text);
  }
  // Another node, or this one a little later, may return the recorded reply to an earlier attempt.
  if (may_be_executed() && is_about_node(text)) return try_next_node(now, text);
  return fail(ClerkError::Kind::kRefused, text);
}

// On the first attempt, NOSESSION means that the command was not executed. It can be sent again in
// a new session. On a later attempt, the outcome of the earlier ones can no longer be found out.
ClerkCore::Action ClerkCore::session_gone(Instant now, const std::string& text) {
  session_.reset();
  if (may_be_executed_) return fail(ClerkError::Kind::kSessionExpired, text);
  return next(now);
}

// The node rejected our password. An earlier attempt may still have been executed by another node.
ClerkCore::Action ClerkCore::fail_authentication(const std::string& text) {
  return fail(may_be_executed() ? ClerkError::Kind::kUnknown : ClerkError::Kind::kRefused, text);
}

ClerkCore::Action ClerkCore::follow_redirect(Instant now, const std::string& moved) {
  const auto address = moved_to(moved);
  if (!address) return fail(ClerkError::Kind::kProtocol, moved);
  is_connected_ = false;
  const auto known = std::ranges::find(endpoints_, *address);
  // Nodes that redirect us in a circle do not know the new leader yet. Treat this as a failure, so
  // that the clerk pauses.
  if (++failures_ > endpoints_.size()) return try_next_node(now, moved);
  if (known == endpoints_.end()) {
    hint_ = address;
  } else {
    endpoint_ = static_cast<std::size_t>(known - endpoints_.begin());
    hint_.reset();
  }
  return next(now);
}

// Tries the next node immediately, but pauses after each round over all nodes.
ClerkCore::Action ClerkCore::try_next_node(Instant now, const std::string& reason) {
  last_reason_ = reason;
  is_connected_ = false;
  // Other nodes may still take the failed node for the leader and would redirect us to it.
  avoid_redirects_until_ = now + kAvoidRedirectsTime;
  hint_.reset();
  endpoint_ = (endpoint_ + 1) % endpoints_.size();
  if (now >= deadline_) return give_up();
  if (++failures_ % endpoints_.size() != 0) return next(now);
  const auto spread = static_cast<std::uint64_t>(pause_.count());
  const auto pause = pause_ / 2 + Duration(static_cast<std::int64_t>(prng_.below(spread + 1)));
  pause_ = std::min(pause_ * 2, options_.pause_max);
  stage_ = Stage::kPausing;
  return Pause{std::min(deadline_, now + pause)};
}

ClerkCore::Action ClerkCore::give_up() {
  return fail(may_be_executed() ? ClerkError::Kind::kUnknown : ClerkError::Kind::kNotExecuted,
              "no answer within the deadline; the last attempt: " + last_reason_);
}

ClerkCore::Action ClerkCore::finish(ClerkResult result) {
  stage_ = Stage::kIdle;
  awaits_reply_ = false;
  return Done{std::move(result)};
}

ClerkCore::Action ClerkCore::fail(ClerkError::Kind kind, std::string text) {
  return finish(std::unexpected(ClerkError{kind, std::move(text)}));
}

}  // namespace holdfast::client
