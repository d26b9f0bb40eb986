#include "client/clerk_core.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "base/integer.hpp"

namespace holdfast::client {

namespace {

// For this long after a failure, the clerk lets nodes forward commands to the leader. A redirect
// might lead back to the node that failed.
constexpr Duration kAvoidRedirectsTime = std::chrono::seconds(10);

}  // namespace

using resp::ErrorCode;

ClerkCore::ClerkCore(std::vector<Address> endpoints, ClerkOptions options)
    : options_(std::move(options)),
      group_(endpoints, {.pause_min = options_.pause_min,
                         .pause_max = options_.pause_max,
                         .seed = options_.seed,
                         .begins_anywhere = true,
                         .follows_restore = options_.follows_restore}) {}

void ClerkCore::follow(Route& route, const ShardMap::Shard* shard) {
  route_ = &route;
  if (shard == nullptr) return;
  if (!std::exchange(shard_, shard->id)) group_.pin(shard->cluster);
  if (!is_connected_) group_.learn_members(shard->nodes);
}

ClerkCore::Action ClerkCore::start(Instant now, Kind kind, std::vector<std::string> args,
                                   std::optional<Instant> deadline) {
  CHECK(stage_ == Stage::kIdle);
  kind_ = kind;
  args_ = std::move(args);
  deadline_ = deadline.value_or(now + options_.deadline);
  group_.begin_request();
  ++request_;
  return next(now);
}

ClerkCore::Action ClerkCore::next(Instant now) {
  if (now >= deadline_) return give_up();
  if (!is_connected_) {
    stage_ = Stage::kConnecting;
    return Connect{group_.target(), std::min(deadline_, now + options_.try_timeout)};
  }
  if (!is_authenticated_ && !options_.access.password.empty()) {
    return send(now, Stage::kAuth, options_.access.auth_command());
  }
  if (is_at_shard_) {
    if (route_->is_map_stale) return send(now, Stage::kShardStatus, {"SHARD", "STATUS"});
    maybe_drop_session();
    const ShardMap::Shard* wanted = route_->shard();
    if (wanted == nullptr || wanted->id != shard_) return leave_to_other_shard();
  }
  if (!has_selected_ && options_.database != 0)
    return send(now, Stage::kSelect, {"SELECT", std::to_string(options_.database)});
  if (!has_sent_slots_ && now >= avoid_redirects_until_)
    return send(now, Stage::kClusterSlots, {"CLUSTER", "SLOTS"});
  if (kind_ == Kind::kWrite && !session_ && !repeats_for_other_shard())
    return send(now, Stage::kSessionOpen, opening_words());
  return send_request(now);
}

// A session does not cover slots that reach its shard later. A write there would get NOSESSION, and
// if that reply were lost, the outcome would stay unknown. So such a write opens a new session.
// REQUIRES: the route's map is not stale.
void ClerkCore::maybe_drop_session() {
  const ShardMap::Shard* own = route_->map.find(shard_);
  if (!session_ || own == nullptr) return;
  if (!session_slots_) session_slots_ = own->slots;
  if (kind_ != Kind::kWrite || may_be_executed() || !route_->slot) return;
  if (own->slots.contains(*route_->slot) && !session_slots_->contains(*route_->slot))
    session_.reset();
}

// With one of its keys, a shard keeps the session to itself. The command's own key is best: if its
// slot is about to leave without the new session, the opening waits and is redirected.
std::vector<std::string> ClerkCore::opening_words() const {
  constexpr int kKeysTried = 1000;
  if (!is_at_shard_) return {"SESSION", "OPEN"};
  const auto is_of_shard = [&](const std::string& key) {
    return route_->map.owner_of(key_slot(key)) == route_->shard();
  };
  for (const std::string& word : args_) {
    if (key_slot(word) == route_->slot && is_of_shard(word)) return {"SESSION", "OPEN", word};
  }
  for (int number = 0; number < kKeysTried; ++number) {
    const std::string key = std::to_string(number);
    if (is_of_shard(key)) return {"SESSION", "OPEN", key};
  }
  return {"SESSION", "OPEN"};
}

ClerkCore::Action ClerkCore::leave_to_other_shard() {
  if (may_be_executed() && !route_->earlier && session_) route_->earlier = {*session_, request_};
  route_->is_elsewhere = !may_be_executed() || route_->earlier;
  return fail(ClerkError::Kind::kUnknown, "the key belongs to another shard now");
}

ClerkCore::Action ClerkCore::send(Instant now, Stage stage, std::vector<std::string> args) {
  stage_ = stage;
  return Send{std::move(args), std::min(deadline_, now + options_.try_timeout)};
}

// The ACK lets the cluster forget the replies of all earlier requests. They are no longer needed,
// because a clerk runs one command at a time.
ClerkCore::Action ClerkCore::send_request(Instant now) {
  group_.sent();
  std::vector<std::string> args;
  if (kind_ == Kind::kWrite) {
    const auto [session, request] =
        repeats_for_other_shard() ? *route_->earlier : Route::Attempt{*session_, request_};
    const std::string number = std::to_string(request);
    args = {"ONCE", std::to_string(session), number, "ACK", number};
  }
  args.insert(args.end(), args_.begin(), args_.end());
  return send(now, Stage::kRequest, std::move(args));
}

ClerkCore::Action ClerkCore::connected(Instant now) {
  CHECK(stage_ == Stage::kConnecting);
  is_authenticated_ = has_selected_ = has_sent_slots_ = false;
  return send(now, Stage::kRaftId, {"RAFT", "ID"});
}

ClerkCore::Action ClerkCore::identified(Instant now, const resp::Value& reply) {
  const auto cluster = cluster_id_in(reply);
  if (!cluster) {
    const std::string reason = why_no_cluster_id(reply);
    // An address that the user has not named may lead to any server.
    if (!group_.is_given(group_.target())) return try_next_node(now, reason);
    return fail_before_request(reason);
  }
  const Group::Verdict verdict = group_.admit(group_.target(), *cluster);
  if (verdict != Group::Verdict::kMember) return try_next_node(now, Group::describe(verdict));
  is_connected_ = true;
  is_at_shard_ = route_ != nullptr && shard_in(reply);
  const std::uint64_t before = std::exchange(session_cluster_, group_.cluster());
  if (!session_ || before == 0 || before == group_.cluster()) return next(now);
  return session_gone(now, "another cluster has taken the place of the one with the session");
}

ClerkCore::Action ClerkCore::disconnected(Instant now, const std::string& reason) {
  CHECK(stage_ != Stage::kIdle);
  return try_next_node(now, reason);
}

ClerkCore::Action ClerkCore::timed_out(Instant now) {
  if (stage_ == Stage::kPausing) return next(now);
  return disconnected(now, "no reply in time");
}

ClerkCore::Action ClerkCore::received(Instant now, resp::Value reply) {
  const std::string* error = error_in(reply);
  if (error != nullptr) {
    const resp::ErrorRow& row = resp::classify_error(*error);
    if (is_at_shard_ && stage_ == Stage::kSessionOpen && row.code == ErrorCode::kMoved)
      route_->is_map_stale = true;
    if (stage_ == Stage::kRequest) return request_error(now, row, *error);
    // If a session was opened all the same, it stays unused and expires.
    if (row.is_passing()) return try_next_node(now, *error);
  }
  switch (stage_) {
    case Stage::kRaftId:
      return identified(now, reply);
    case Stage::kAuth:
      if (error != nullptr) return fail_before_request(*error);
      is_authenticated_ = true;
      return next(now);
    case Stage::kShardStatus:
      if (error != nullptr) return fail_before_request(*error);
      route_->map = ShardMap::of(reply);
      route_->is_map_stale = false;
      return next(now);
    case Stage::kSelect:
      if (error != nullptr) return fail_before_request(*error);
      has_selected_ = true;
      return next(now);
    case Stage::kClusterSlots:
      // An error reply does not matter here: the node may still accept the command itself.
      has_sent_slots_ = true;
      return next(now);
    case Stage::kSessionOpen:
      return session_opened(now, reply);
    case Stage::kRequest:
      return finish(std::move(reply));
    default:
      return fail(ClerkError::Kind::kProtocol, "the server sent a reply without a request");
  }
}

ClerkCore::Action ClerkCore::session_opened(Instant now, const resp::Value& reply) {
  if (const std::string* error = error_in(reply)) return fail(ClerkError::Kind::kRefused, *error);
  const auto* id = std::get_if<std::int64_t>(&reply.value);
  if (id == nullptr) return fail(ClerkError::Kind::kProtocol, "SESSION OPEN returned no number");
  session_ = *id;
  session_slots_.reset();
  request_ = 1;
  if (!is_at_shard_) return next(now);
  // The session will move with the slots that the shard has now. If a request for another slot got
  // no reply, its owner could not tell the outcome.
  route_->is_map_stale = true;
  // An id ends with the number of the shard that has opened the session.
  if (static_cast<std::uint64_t>(*id) % kShardsMax != shard_.value() % kShardsMax) {
    session_.reset();
    avoid_redirects_until_ = now;
  }
  return next(now);
}

ClerkCore::Action ClerkCore::request_error(Instant now, const resp::ErrorRow& error,
                                           const std::string& text) {
  group_.answered(error);
  if (error.code == ErrorCode::kMoved) return follow_redirect(now, text);
  if (error.is_passing()) return try_next_node(now, text);
  if (error.code == ErrorCode::kNoSession) return session_gone(now, text);
  if (error.code == ErrorCode::kNoAuth) return fail_before_request(text);
  if (error.code == ErrorCode::kStaleRequest || error.code == ErrorCode::kRequestReused) {
    return fail(ClerkError::Kind::kProtocol, text);
  }
  // Another node, or this one a little later, may return the recorded reply to an earlier attempt.
  const bool is_about_node = error.repeat == resp::ErrorRow::Repeat::kElsewhere;
  if (may_be_executed() && is_about_node) return try_next_node(now, text);
  return fail(ClerkError::Kind::kRefused, text);
}

// On the first attempt, NOSESSION means that the command was not executed. It can be sent again in
// a new session. On a later attempt, the outcome of the earlier ones can no longer be found out.
ClerkCore::Action ClerkCore::session_gone(Instant now, const std::string& text) {
  session_.reset();
  if (may_be_executed()) return fail(ClerkError::Kind::kSessionExpired, text);
  // The node may have forwarded the command to another shard, which no new session would reach.
  if (is_at_shard_) avoid_redirects_until_ = now;
  return next(now);
}

// The node rejected our password or database. An earlier attempt may still have been executed by
// another node.
ClerkCore::Action ClerkCore::fail_before_request(const std::string& text) {
  return fail(may_be_executed() ? ClerkError::Kind::kUnknown : ClerkError::Kind::kRefused, text);
}

ClerkCore::Action ClerkCore::follow_redirect(Instant now, const std::string& moved) {
  const auto address = Address::parse(resp::error_detail(moved, 1));
  if (!address) return fail(ClerkError::Kind::kProtocol, moved);
  if (is_at_shard_) {
    const ShardMap::Shard* owner = route_->map.shard_at(*address);
    if (owner == nullptr) route_->is_map_stale = true;
    if (owner != nullptr && owner->id != shard_) {
      // The map is wrong, unless the guess at the key was.
      route_->is_map_stale =
          parse_unsigned<std::uint16_t>(resp::error_detail(moved, 0)) == route_->slot;
      route_->redirected_to = owner->id;
      return leave_to_other_shard();
    }
  }
  is_connected_ = false;
  // Nodes that redirect us in a circle do not know the new leader yet. Treat this as a failure, so
  // that the clerk pauses.
  return group_.follow_redirect(*address) ? next(now) : try_next_node(now, moved);
}

// Tries the next node immediately, but pauses after each round over all nodes.
ClerkCore::Action ClerkCore::try_next_node(Instant now, const std::string& reason) {
  is_connected_ = false;
  // Other nodes may still take the failed node for the leader and would redirect us to it.
  avoid_redirects_until_ = now + kAvoidRedirectsTime;
  const auto pause = group_.failed(reason);
  if (!pause || now >= deadline_) return next(now);
  stage_ = Stage::kPausing;
  return Pause{std::min(deadline_, now + *pause)};
}

ClerkCore::Action ClerkCore::give_up() {
  return fail(may_be_executed() ? ClerkError::Kind::kUnknown : ClerkError::Kind::kNotExecuted,
              "no answer within the deadline: " + group_.reasons());
}

ClerkCore::Action ClerkCore::finish(ClerkResult result) {
  stage_ = Stage::kIdle;
  return Done{std::move(result)};
}

ClerkCore::Action ClerkCore::fail(ClerkError::Kind kind, std::string text) {
  return finish(std::unexpected(ClerkError{kind, std::move(text)}));
}

}  // namespace holdfast::client
