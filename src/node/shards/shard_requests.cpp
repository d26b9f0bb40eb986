#include "node/shards/shard_requests.hpp"

#include <algorithm>

#include "base/patience.hpp"
#include "frontend/core/text.hpp"
#include "kv/core/text.hpp"
#include "kv/shard_commands/shard_commands.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {

namespace {

// The timeout for passing a script or a session command on to a shard that seems to be up.
constexpr Duration kPassingOnTime = std::chrono::seconds(2);

// Merges a shard's reply to SESSION CLOSE or SESSION INFO into `whole`. Errors are ignored, because
// it is normal for a shard not to know the session.
void add_session_reply(kv::Reply& whole, const kv::Reply& part) {
  if (part.is_error()) return;
  auto* fields = std::get_if<kv::Reply::Map>(&whole.value);
  const auto* others = std::get_if<kv::Reply::Map>(&part.value);
  if (fields == nullptr || others == nullptr) {
    whole = part;
    return;
  }
  for (std::size_t at = 1; at < std::min(fields->items.size(), others->items.size()); at += 2) {
    auto* number = std::get_if<std::int64_t>(&fields->items[at].value);
    const auto* other = std::get_if<std::int64_t>(&others->items[at].value);
    if (number == nullptr || other == nullptr) continue;
    const std::string name = bytes_in(fields->items[at - 1]);
    if (name == "lowest-awaited") *number = std::max(*number, *other);
    if (name == "idle-ms") *number = std::min(*number, *other);
    if (name == "replies" || name == "reply-bytes") *number += *other;
  }
}

}  // namespace

bool ShardRequests::take_write(replica::RequestKey key, const kv::Call& call) {
  if (call.once && state().has_several() &&
      used_sessions_.size() < node_.options.replica.limits.sessions_max)
    used_sessions_.insert(call.once->session);
  if (call.once || !call.is_valid()) return false;
  const kv::Reach reach = call.row->reach;
  const bool is_shared_session = reach == kv::Reach::kSessions &&
                                 (kv::same_word(call.args[1], "close") ||
                                  (kv::same_word(call.args[1], "open") && call.args.size() == 2));
  const bool asks_all = reach == kv::Reach::kSessions && !kv::same_word(call.args[1], "open") &&
                        !call.limits.is_for_shard;
  if (reach != kv::Reach::kCatalog && reach != kv::Reach::kScripts && !is_shared_session &&
      !asks_all)
    return false;
  // If the client disconnects, no completion arrives. The deadline then removes the entry in open_.
  const Instant deadline = node_.now() + node_.work_time_max();
  const bool has_argument = reach != kv::Reach::kCatalog && call.args.size() > 2;
  Open open{reach, std::string(has_argument ? call.args[2] : ""), deadline};
  if (is_shared_session) open.own_slots = sharing_.own_slots();
  if (asks_all) {
    const kv::LoggedWords logged({.words = call.words, .sender = call.sender});
    open.words.assign(logged.words().begin(), logged.words().end());
  }
  open_.emplace(key, std::move(open));
  if (reach != kv::Reach::kCatalog || !state().has_copy_of_catalog()) return false;
  send_home(key, call);
  return true;
}

void ShardRequests::send_home(replica::RequestKey key, const kv::Call& call) {
  const auto answered = [this, key](ShardCalls::Result result) {
    const auto open = open_.find(key);
    if (open == open_.end()) return;
    open->second.catalog_version = result.reply.is_error() ? 0 : result.catalog_version;
    open->second.completion = {key, std::move(result.reply)};
    open->second.deadline = node_.now() + node_.options.replica.request_timeout;
    node_.has_work = true;
  };
  if (const NodeId home = links_.contact_of(kHomeShard)) {
    return calls_.call(home, kv::LoggedWords(call).words(), node_.options.replica.request_timeout,
                       answered);
  }
  answered(
      {kv::Reply::error(resp::ErrorCode::kClusterDown,
                        {"shard 1, which keeps the users, functions and settings, is down; the "
                         "command was not executed"})});
}

void ShardRequests::take_completions(std::span<replica::Completion> completions) {
  if (open_.empty()) return;
  for (replica::Completion& completion : completions) {
    const auto found = open_.find(completion.key);
    if (found == open_.end()) continue;
    if (!state().has_several()) {
      open_.erase(found);
      continue;
    }
    Open& open = found->second;
    open.completion = std::move(completion);
    completion = {{}, kv::Reply::null()};
    open.deadline = node_.now() + node_.options.replica.request_timeout;
    node_.has_work = true;
    const kv::Reply& reply = open.completion->reply;
    if (!reply.is_error() || (!open.words.empty() && reply.is_error(resp::ErrorCode::kNoSession)))
      pass_on(found->first, open);
  }
}

void ShardRequests::pass_on(replica::RequestKey key, Open& open) {
  if (open.reach == kv::Reach::kCatalog) {
    open.catalog_version = state().catalog_version;
    return;
  }
  if (const auto* session = std::get_if<std::int64_t>(&open.completion->reply.value)) {
    open.calls = 1;
    open.deadline = Instant::max();
    return sharing_.share(*session, open.own_slots, [&open](kv::Reply reply) {
      open.completion->reply = std::move(reply);
      open.calls = 0;
    });
  }
  const auto words = [&]() -> std::vector<std::string> {
    if (!open.words.empty()) return open.words;
    if (open.reach == kv::Reach::kScripts)
      return {std::string(kv::kLoadScripts), std::to_string(state().script_flushes), open.argument};
    return {std::string(kv::kEndSession), open.argument};
  };
  open.calls = call_all(words(), [this, key](const kv::Reply& reply) {
    const auto found = open_.find(key);
    if (found == open_.end()) return;
    --found->second.calls;
    if (!found->second.words.empty()) add_session_reply(found->second.completion->reply, reply);
  });
}

std::size_t ShardRequests::call_all(const std::vector<std::string>& words,
                                    const std::function<void(const kv::Reply&)>& done) {
  const std::vector<NodeId> peers = links_.contacts();
  for (const NodeId peer : peers) {
    calls_.call(peer, frontend::views(words), stretched(kPassingOnTime),
                [done](const ShardCalls::Result& result) { done(result.reply); });
  }
  return peers.size();
}

ShardId ShardRequests::find_shard_below(std::uint64_t version) const {
  if (version == 0) return {};
  if (state().catalog_version < version) return state().own;
  const auto has_it = [&](NodeId peer) {
    const ShardReport* report = links_.report_of(peer);
    return report != nullptr && report->standing.catalog_version >= version;
  };
  for (const ShardId shard : state().groups | std::views::keys) {
    if (shard != state().own && std::ranges::none_of(links_.nodes_up(shard), has_it)) return shard;
  }
  return {};
}

void ShardRequests::end_turn(Instant now) {
  keep_sessions_alive(now);
  sharing_.end_turn(now);
  std::vector<replica::Completion> done;
  for (auto at = open_.begin(); at != open_.end();) {
    Open& open = at->second;
    const ShardId late = find_shard_below(open.catalog_version);
    if (now < open.deadline && (!open.completion || open.calls > 0 || late)) {
      ++at;
      continue;
    }
    if (late) {
      open.completion->reply = kv::Reply::error(
          resp::ErrorCode::kUnknownOutcome,
          {fmt::format("shard {} has not confirmed the change; it will get it when it is up",
                       late.value())});
    }
    if (open.completion) done.push_back(std::move(*open.completion));
    at = open_.erase(at);
  }
  barrier_.take_completions(done);
  // Reply after the loop, because complete() may re-enter this class with the next request.
  for (replica::Completion& completion : done) clients_.complete(now, std::move(completion));
}

// Tells all other shards which sessions this node's clients have used. Otherwise an active session
// would expire at the shards to which it happens to send nothing.
void ShardRequests::keep_sessions_alive(Instant now) {
  constexpr std::uint64_t kTimesInLife = 6;
  if (used_sessions_.empty() || now < sessions_due_) return;
  sessions_due_ =
      now + std::chrono::milliseconds(node_.options.replica.limits.session_ttl_ms / kTimesInLife);
  std::vector<std::string> words{std::string(kv::kTouchSessions)};
  for (const std::uint64_t id : std::exchange(used_sessions_, {}))
    words.push_back(std::to_string(id));
  call_all(words, [](const kv::Reply&) {});
}

Instant ShardRequests::next_deadline() const {
  Instant next = sharing_.next_deadline();
  for (const auto& [key, open] : open_) next = std::min(next, open.deadline);
  return next;
}

}  // namespace holdfast::node
