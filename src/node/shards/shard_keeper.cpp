#include "node/shards/shard_keeper.hpp"

#include "base/planted.hpp"
#include "kv/request/move_commands.hpp"
#include "kv/request/shard_commands.hpp"
#include "kv/state/scripts.hpp"
#include "kv/store/keyspace.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {

namespace {

constexpr Duration kKeeperPause = std::chrono::milliseconds(250);
constexpr Duration kKeeperPatience = std::chrono::seconds(3);

}  // namespace

ShardKeeper::ShardKeeper(Context& node, const ShardLinks& links, ShardCalls& calls)
    : node_(node),
      links_(links),
      calls_(calls),
      topic_(node.own_writes.add({.needs = kv::feature::kShards})) {}

void ShardKeeper::end_turn(Instant now) {
  const bool may_begin = has_news_ && !is_in_step_ && now >= paused_until_ &&
                         node_.raft().is_leader() && node_.replica.is_current();
  if (!may_begin) return;
  has_news_ = false;
  for (const ShardId shard : state().groups | std::views::keys) {
    const NodeId peer = links_.contact_of(shard);
    const ShardReport* report = links_.report_of(peer);
    if (report == nullptr) continue;
    // The users must be in place before this shard serves a slot.
    is_in_step_ = (state().catalog_version > 0 && learn_slots(*report)) ||
                  copy_catalog(peer, *report) ||
                  (state().catalog_version > 0 &&
                   (copy_scripts(peer, *report) ||
                    (report->standing.leads && note_members(shard, report->group))));
    if (is_in_step_) return;
  }
  is_in_step_ = state().catalog_version > 0 && (drop_aborted_step() || sweep());
}

Instant ShardKeeper::next_deadline() const {
  return has_news_ && paused_until_ > node_.now() ? paused_until_ : Instant::max();
}

// Only the source can tell that a step is over. REQUIRES: its report gives no slot to this shard.
bool ShardKeeper::drop_aborted_step() {
  const auto& step = state().moves.incoming;
  if (!step) return false;
  const ShardReport* source = links_.report_of(links_.contact_of(step->from));
  const bool is_over =
      source == nullptr
          ? !state().groups.contains(step->from) || planted(Bug::kSealedKeysTimeOut)
          : source->group.cluster != step->cluster ||
                (source->applied >= step->step && source->moves.outgoing_step != step->step);
  if (!is_over) return false;
  write({std::string(kv::kDropMove), std::to_string(step->from.value()),
         std::to_string(step->step.value())});
  return true;
}

bool ShardKeeper::sweep() {
  if (node_.replica.machine().keyspace(0).leftovers() == 0 || planted(Bug::kOldKeysRemain))
    return false;
  write({std::string(kv::kSweepKeys)});
  return true;
}

bool ShardKeeper::copy_catalog(NodeId peer, const ShardReport& report) {
  if (!state().has_copy_of_catalog() || report.standing.catalog_version <= state().catalog_version)
    return false;
  calls_.call(peer, std::array{ShardCalls::kCatalog}, kKeeperPatience, [this](const auto& result) {
    if (result.reply.is_error()) return end_step(result.reply);
    write({std::string(kv::kCopyCatalog), bytes_in(result.reply)});
  });
  return true;
}

bool ShardKeeper::learn_slots(const ShardReport& report) {
  if (state().slots.merged_with(report.slots) == state().slots) return false;
  std::string bytes;
  Writer out(bytes);
  report.slots.encode(out);
  write({std::string(kv::kLearnSlots), bytes});
  return true;
}

bool ShardKeeper::note_members(ShardId shard, const kv::ShardGroup& group) {
  if (state().has_copy_of_catalog()) return false;
  const kv::ShardGroup own = links_.own_group();
  if (state().groups.at(shard) == group && state().groups.at(kHomeShard) == own) return false;
  write({std::string(kv::kMeetShard), "1", own.encoded(), std::to_string(shard.value()),
         group.encoded()});
  return true;
}

// Between two flushes, the set of loaded scripts only grows. So all shards end with the union.
bool ShardKeeper::copy_scripts(NodeId peer, const ShardReport& report) {
  const kv::Scripts& scripts = node_.replica.machine().kept_scripts();
  const std::pair digests(report.standing.loaded_scripts, scripts.digest_of_loaded());
  if (report.standing.script_flushes != state().script_flushes || digests.first == digests.second ||
      scripts_compared_[shard_of(peer)] == digests) {
    return false;
  }
  const std::string flushes = std::to_string(state().script_flushes);
  std::vector<std::string_view> question{ShardCalls::kScripts, flushes};
  for (const auto& [hash, kept] : scripts.all()) {
    if (!kept.used) question.push_back(hash);
  }
  calls_.call(peer, question, kKeeperPatience, [=, this](const ShardCalls::Result& result) {
    const auto* sources = std::get_if<kv::Reply::Array>(&result.reply.value);
    if (sources != nullptr && sources->empty()) scripts_compared_[shard_of(peer)] = digests;
    if (sources == nullptr || sources->empty()) return end_step(result.reply);
    std::vector<std::string> words{std::string(kv::kLoadScripts), flushes};
    for (const kv::Reply& source : *sources) words.push_back(bytes_in(source));
    write(words);
  });
  return true;
}

void ShardKeeper::write(const std::vector<std::string>& words) {
  node_.own_writes.submit(topic_, words, [this](const kv::Reply& reply) { end_step(reply); });
}

void ShardKeeper::end_step(const kv::Reply& reply) {
  is_in_step_ = false;
  has_news_ = node_.has_work = true;
  if (const auto* wait_ms = std::get_if<std::int64_t>(&reply.value))
    paused_until_ =
        node_.now() + std::min<Duration>(std::chrono::milliseconds(*wait_ms), kKeeperPause);
  const auto* error = std::get_if<kv::Reply::Error>(&reply.value);
  if (error == nullptr) return;
  const bool is_passing = resp::classify_error(error->text).is_passing();
  paused_until_ = node_.now() + (is_passing ? kKeeperPause : 20 * kKeeperPause);
  if (!is_passing)
    node_.log(LogLevel::kWarning, "this shard can't follow the others: {}", error->text);
}

}  // namespace holdfast::node
