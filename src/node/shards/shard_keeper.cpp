#include "node/shards/shard_keeper.hpp"

#include "base/patience.hpp"
#include "kv/shard_commands/move_commands.hpp"
#include "kv/shard_commands/recovery_commands.hpp"
#include "kv/shard_commands/shard_commands.hpp"
#include "kv/state/scripts.hpp"
#include "kv/store/keyspace.hpp"
#include "kv/store/moving_keys.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {

namespace {

constexpr Duration kKeeperPause = std::chrono::milliseconds(250);
constexpr Duration kKeeperPatience = std::chrono::seconds(3);

// Whether the source shard may have forgotten this incoming move in a data loss. `generation` is
// the time at which an operator last accepted a data loss at the source. `heard_ms` is when the
// move's last chunk arrived here. The 1000 ms allow for the difference between the shards' clocks.
bool has_forgotten(const ShardReport& source, const kv::Incoming& step) {
  return step.heard_ms + 1000 < source.standing.generation;
}

}  // namespace

ShardKeeper::ShardKeeper(Context& node, const ShardLinks& links, ShardCalls& calls)
    : node_(node), links_(links), calls_(calls), topic_(node.own_writes.add()) {}

void ShardKeeper::end_turn(Instant now) {
  const bool may_begin = has_news_ && !is_in_step_ && now >= paused_until_ &&
                         node_.raft().is_leader() && node_.replica.is_current();
  if (!may_begin) return;
  has_news_ = false;
  for (const ShardId shard : state().groups | std::views::keys) {
    const NodeId peer = links_.contact_of(shard);
    const ShardReport* report = links_.report_of(peer);
    if (report == nullptr) continue;
    // Take on slots only after the catalog was copied once. Otherwise this shard would serve their
    // keys without knowing the store's ACL users.
    is_in_step_ = (state().catalog_version > 0 && learn_slots(*report)) ||
                  copy_catalog(peer, *report) ||
                  (state().catalog_version > 0 && node_.is_shard_open() &&
                   (copy_scripts(peer, *report) || note_mark(shard) ||
                    (report->standing.leads && note_members(shard, report->group))));
    if (is_in_step_) return;
  }
  // The next two calls delete keys. Skip them while this shard's state may be outdated: during the
  // startup check (ShardGate), and after the shard has stopped serving.
  is_in_step_ =
      state().catalog_version > 0 && node_.is_shard_open() && (drop_aborted_step() || sweep());
}

Instant ShardKeeper::next_deadline() const {
  return has_news_ && paused_until_ > node_.now() ? paused_until_ : Instant::max();
}

// Drops the keys received for an incoming move if the source shard has aborted the move.
// REQUIRES: learn_slots() has found no new slot in the source's report. This function only checks
// that the move is over, so it would otherwise mistake a completed move for an aborted one.
bool ShardKeeper::drop_aborted_step() {
  const auto& step = state().moves.incoming;
  if (!step) return false;
  const ShardReport* source = links_.report_of(links_.contact_of(step->from));
  const bool is_over =
      source == nullptr ? !state().groups.contains(step->from)
                        : source->group.cluster != step->cluster ||
                              ((source->applied >= step->step || has_forgotten(*source, *step)) &&
                               source->moves.outgoing_step != step->step);
  if (!is_over) return false;
  write(kv::move_words(kv::DropMove{step->from, step->step}));
  return true;
}

// Records another shard's commit position in this shard's log. So a data loss at the other shard
// can be detected even after all shards restart.
//
// Small advances are not recorded. Otherwise idle shards would record each other's positions for
// ever, because each record advances the position of the shard that writes it.
bool ShardKeeper::note_mark(ShardId shard) {
  constexpr std::uint64_t kEntriesMin = 2 * kShardsMax;
  const kv::CommitMark noted = state().recovery.mark_of(shard);
  const kv::CommitMark mark = links_.testimonies().mark_of(state(), shard);
  if (!mark.supersedes(noted)) return false;
  const bool is_same_term = mark.cluster == noted.cluster && mark.term == noted.term &&
                            mark.generation == noted.generation;
  if (is_same_term &&
      (node_.now() < marks_due_[shard] || mark.index.value() < noted.index.value() + kEntriesMin))
    return false;
  marks_due_[shard] = node_.now() + std::chrono::minutes(1);
  std::string bytes;
  Writer out(bytes);
  mark.encode(out);
  write({std::string(kv::kNoteMark), bytes});
  return true;
}

bool ShardKeeper::sweep() {
  if (kv::count_leftovers(node_.replica.machine().keyspace(0)) == 0) return false;
  write(kv::move_words(kv::SweepKeys{}));
  return true;
}

bool ShardKeeper::copy_catalog(NodeId peer, const ShardReport& report) {
  // Don't copy from a home shard that is still checking whether its disks were rolled back (see
  // ShardGate). After a rollback, its ACL users may be outdated even if its catalog version is
  // higher than ours.
  if (shard_of(peer) == kHomeShard && report.standing.is_asking) return false;
  // Copy the catalog again, even at the same version, if this shard's settings differ from the home
  // shard's. That happens after an upgrade: the first copy omitted the settings that were too new
  // for either shard's rules.
  const bool lacks_settings = shard_of(peer) == kHomeShard &&

                              report.standing.rules == node_.rules() &&
                              report.standing.catalog_version == state().catalog_version &&
                              report.settings != node_.replica.machine().digest_of_settings();
  if (!state().has_copy_of_catalog() ||
      (report.standing.catalog_version <= state().catalog_version && !lacks_settings))
    return false;
  calls_.call(peer, std::array{ShardCalls::kCatalog}, stretched(kKeeperPatience),
              [this](const auto& result) {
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

// Copies the peer's loaded scripts that this shard lacks. Between two SCRIPT FLUSH commands the
// sets only grow, so all shards converge on their union.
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
  calls_.call(peer, question, stretched(kKeeperPatience),
              [=, this](const ShardCalls::Result& result) {
                const auto* sources = std::get_if<kv::Reply::Array>(&result.reply.value);
                if (sources != nullptr && sources->empty())
                  scripts_compared_[shard_of(peer)] = digests;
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
