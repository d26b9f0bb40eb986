#include "node/shards/shard_requests.hpp"

#include <algorithm>

#include "frontend/text.hpp"
#include "kv/core/text.hpp"
#include "kv/request/shard_commands.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {

namespace {

// A script or a session waits this long for a shard that seems to be up.
constexpr Duration kPassingOnTime = std::chrono::seconds(2);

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
  if (reach != kv::Reach::kCatalog && reach != kv::Reach::kScripts && !is_shared_session)
    return false;
  // A client that disconnects gets no completion, so the deadline also frees its request.
  const Instant deadline = node_.now() + node_.work_time_max();
  const bool has_argument = reach != kv::Reach::kCatalog && call.args.size() > 2;
  open_.emplace(Key(key.client, key.request),
                Open{reach, std::string(has_argument ? call.args[2] : ""), deadline});
  if (reach != kv::Reach::kCatalog || !state().has_copy_of_catalog()) return false;
  send_home({key.client, key.request}, call);
  return true;
}

void ShardRequests::send_home(Key key, const kv::Call& call) {
  const auto answered = [this, key](ShardCalls::Result result) {
    const auto open = open_.find(key);
    if (open == open_.end()) return;
    open->second.catalog_version = result.reply.is_error() ? 0 : result.catalog_version;
    open->second.completion = {{key.first, key.second}, std::move(result.reply)};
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
    const auto found = open_.find({completion.key.client, completion.key.request});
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
    if (!open.completion->reply.is_error()) pass_on(found->first, open);
  }
}

void ShardRequests::pass_on(Key key, Open& open) {
  if (open.reach == kv::Reach::kCatalog) {
    open.catalog_version = state().catalog_version;
    return;
  }
  const auto words_for = [&](ShardId shard) -> std::vector<std::string> {
    if (open.reach == kv::Reach::kScripts)
      return {std::string(kv::kLoadScripts), std::to_string(state().script_flushes), open.argument};
    const auto* id = std::get_if<std::int64_t>(&open.completion->reply.value);
    if (id == nullptr) return {std::string(kv::kEndSession), open.argument};
    return {std::string(kv::kShareSession), std::to_string(*id),
            std::to_string(state().slots.digest_of(shard))};
  };
  open.calls = call_all(words_for, [this, key] {
    if (const auto found = open_.find(key); found != open_.end()) --found->second.calls;
  });
}

std::size_t ShardRequests::call_all(const WordsFor& words_for, const std::function<void()>& done) {
  std::size_t calls = 0;
  for (const ShardId shard : state().groups | std::views::keys) {
    const NodeId peer = links_.contact_of(shard);
    if (!peer) continue;
    calls_.call(peer, frontend::views(words_for(shard)), kPassingOnTime,
                [done](const ShardCalls::Result&) { done(); });
    ++calls;
  }
  return calls;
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
  // A client may send its next request within this call.
  for (replica::Completion& completion : done) clients_.complete(now, std::move(completion));
}

// A session that is in use must not expire at the shards whose slots it does not use for a while.
void ShardRequests::keep_sessions_alive(Instant now) {
  constexpr std::uint64_t kTimesInLife = 6;
  if (used_sessions_.empty() || now < sessions_due_) return;
  sessions_due_ =
      now + std::chrono::milliseconds(node_.options.replica.limits.session_ttl_ms / kTimesInLife);
  std::vector<std::string> words{std::string(kv::kTouchSessions)};
  for (const std::uint64_t id : std::exchange(used_sessions_, {}))
    words.push_back(std::to_string(id));
  call_all([&](ShardId) { return words; }, [] {});
}

Instant ShardRequests::next_deadline() const {
  Instant next = Instant::max();
  for (const auto& [key, open] : open_) next = std::min(next, open.deadline);
  return next;
}

}  // namespace holdfast::node
