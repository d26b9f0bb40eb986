#include "node/shards/session_sharing.hpp"

#include <algorithm>

#include "base/patience.hpp"
#include "frontend/core/text.hpp"
#include "kv/shard_commands/shard_commands.hpp"

namespace holdfast::node {

namespace {

constexpr Duration kSharingPatience = std::chrono::seconds(2);
constexpr Duration kSharingPauseMax = std::chrono::milliseconds(100);

std::string session_id_in(const kv::Reply& reply) {
  return std::to_string(std::get<std::int64_t>(reply.value));
}

}  // namespace

SessionSharing::SessionSharing(Context& node, const ShardLinks& links, ShardCalls& calls)
    : node_(node), links_(links), calls_(calls), topic_(node.own_writes.add()) {}

void SessionSharing::share(std::int64_t id, std::uint64_t slots, Done done) {
  const Instant last_try_at = node_.now() + node_.options.replica.request_timeout;
  openings_.push_back({kv::Reply::integer(id), std::move(done), last_try_at});
  pass_on(openings_.back(), slots);
}

void SessionSharing::pass_on(Opening& opening, std::uint64_t slots) {
  kv::SlotMap map = state().slots;
  for (const NodeId peer : links_.contacts()) {
    if (const ShardReport* report = links_.report_of(peer)) map = map.merged_with(report->slots);
  }
  opening.has_met_move = map.digest_of(state().own) != slots || state().moves.is_frozen();
  opening.pause = std::min(2 * opening.pause, kSharingPauseMax);
  opening.next_try_at = node_.now() + opening.pause;
  for (const NodeId peer : links_.contacts()) {
    const std::vector words{std::string(kv::kShareSession), session_id_in(opening.reply),
                            std::to_string(map.digest_of(shard_of(peer)))};
    ++opening.calls;
    calls_.call(peer, frontend::views(words), stretched(kSharingPatience),
                [this, &opening](const ShardCalls::Result& result) {
                  --opening.calls;
                  opening.has_met_move |= result.reply == kv::Reply::integer(0);
                  node_.has_work = true;
                });
  }
}

void SessionSharing::replace(Opening& opening) {
  const std::string id = session_id_in(opening.reply);
  for (const NodeId peer : links_.contacts()) {
    calls_.call(peer, std::array<std::string_view, 2>{kv::kEndSession, id},
                stretched(kSharingPatience), [](const ShardCalls::Result&) {});
  }
  opening.has_met_move = false;
  ++opening.calls;
  node_.own_writes.submit(topic_, {std::string(kv::kReplaceSession), id},
                          [this, &opening, slots = own_slots()](const kv::Reply& reply) {
                            --opening.calls;
                            opening.reply = reply;
                            if (!reply.is_error()) pass_on(opening, slots);
                            node_.has_work = true;
                          });
}

// Gives each new session to its client once all shards have answered. If slots were moving
// meanwhile, a shard may have refused the session, so the attempt is repeated with a new session.
// After last_try_at, the client gets the session anyway, as if the refusing shards were down.
void SessionSharing::end_turn(Instant now) {
  for (auto next = openings_.begin(); next != openings_.end();) {
    const auto opening = next++;
    if (opening->calls > 0) continue;
    if (!opening->has_met_move || now >= opening->last_try_at) {
      opening->done(std::move(opening->reply));
      openings_.erase(opening);
    } else if (now >= opening->next_try_at) {
      replace(*opening);
    }
  }
}

Instant SessionSharing::next_deadline() const {
  Instant next = Instant::max();
  for (const Opening& opening : openings_) {
    if (opening.calls == 0) next = std::min(next, opening.next_try_at);
  }
  return next;
}

}  // namespace holdfast::node
