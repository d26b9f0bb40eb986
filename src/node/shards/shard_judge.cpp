#include "node/shards/shard_judge.hpp"

#include <utility>

#include "base/checksum.hpp"
#include "base/patience.hpp"
#include "replica/writes/restored_cluster.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {

namespace {

// How long a claim is remembered. In a "claim", a shard of another store says that it expects a
// different cluster at this node's address. While that shard runs, it reconnects and repeats its
// claim within 1.5 seconds.
constexpr Duration kClaimLifetime = std::chrono::milliseconds(2500);

std::string_view explain_stop(kv::StopReason reason) {
  switch (reason) {
    case kv::StopReason::kNone:
      break;
    case kv::StopReason::kReplaced:
      return "another cluster has replaced it. Stop these nodes for good, and take them out of "
             "the clients' lists";
    case kv::StopReason::kUnlisted:
      return "it is empty or restored, and the other shards expect the cluster that was shard 1 "
             "before. Start that one, or run `holdfast shard replace ADDRESS` with the --endpoints "
             "of another shard. If all other shards are gone for good, name this cluster in "
             "--endpoints, and add --accept-loss";
    case kv::StopReason::kPutBack:
      return "its disks were put back to an earlier state, so acknowledged writes may be lost. "
             "Start it with its newest disks, or run `holdfast shard replace ADDRESS "
             "--accept-loss`";
  }
  return "";
}

}  // namespace

ShardJudge::ShardJudge(Context& node, const ShardLinks& links)
    : node_(node), links_(links), topic_(node.own_writes.add({.write_missing = [this] {
        if (suspicion_) node_.own_writes.submit(topic_, suspicion_->command());
      }})) {}

// Decides whether this shard must stop serving. Does nothing until the log is replayed, because a
// partly replayed state may show a stop that a later entry has ended.
void ShardJudge::end_turn() {
  const bool has_replayed = node_.replica.is_ready() || node_.replica.is_current();
  if (!has_replayed || node_.replica.is_receiving_snapshot()) return;
  const std::pair basis(links_.testimonies().count(), links_.own_mark().term);
  if (basis.first != judged_.first) note_claims(judged_.first);
  const bool is_claimed = claim_ && !is_in_catalog(claim_->shard, claim_->cluster) &&
                          node_.now() < claim_->heard_at + stretched(kClaimLifetime);
  node_.claiming_shard = is_claimed ? claim_->shard : ShardId();
  if (std::exchange(judged_, basis) != basis || suspicion_) suspicion_ = find_suspicion();
  // Every reason but kPutBack stops the shard at once. kPutBack means that another shard knows of
  // commits that this node lacks. This node may merely be a deposed leader, so it writes the
  // suspicion to the log, and the state machine decides.
  const bool is_proven = suspicion_ && suspicion_->reason != kv::StopReason::kPutBack;
  set_stop(is_proven ? suspicion_->reason : state().recovery.stop);
}

void ShardJudge::note_claims(std::uint64_t after) {
  for (const auto& [peer, heard] : links_.testimonies().heard()) {
    const Testimony& testimony = heard.testimony;
    if (heard.number <= after || testimony.cluster == 0 ||
        testimony.cluster == node_.raft().membership().cluster ||
        is_in_catalog(shard_of(peer), heard.witness) || !has_address_in(testimony))
      continue;
    if (!node_.claiming_shard) {
      node_.log(LogLevel::kWarning,
                "shard {} of a store that this cluster does not belong to expects another cluster "
                "as shard {} at this address. `holdfast doctor` says what to do",
                shard_of(peer).value(), own().value());
    }
    claim_ = {shard_of(peer), heard.witness, node_.now()};
    node_.claiming_shard = claim_->shard;
  }
}

bool ShardJudge::is_in_catalog(ShardId shard, std::uint64_t cluster) const {
  const kv::ShardGroup* known = state().find_group(shard);
  return known != nullptr && known->cluster == cluster;
}

// Whether this cluster was restored from a backup as a store without shards. It then has the keys
// of all former shards. So it keeps serving even if a former shard still runs, and expects a
// different cluster at this address.
bool ShardJudge::was_restored_as_whole() const {
  return !state().has_several() &&
         (replica::is_restored_cluster(node_.raft().membership().cluster) ||
          node_.replica.machine().import_state().is_of_backup());
}

std::optional<kv::Suspicion> ShardJudge::find_suspicion() {
  const kv::StopReason stop = state().recovery.stop;
  if (stop == kv::StopReason::kReplaced) return std::nullopt;
  const Index next = node_.raft().commit_index().next();
  for (const auto& [peer, heard] : links_.testimonies().heard()) {
    const Testimony& testimony = heard.testimony;
    if (testimony.catalog_version == 0 || testimony.cluster == 0) continue;
    const kv::Suspicion suspicion = testimony.cluster == node_.raft().membership().cluster
                                        ? weigh_own_past(testimony)
                                        : weigh_other_cluster(shard_of(peer), heard);
    if (suspicion.reason != stop && suspicion.holds(state(), next)) return suspicion;
  }
  return std::nullopt;
}

// Decides whether to stop when the shard `witness` says that this shard is served by a different
// cluster. The witness may belong to an unrelated store, because addresses get reused. So a cluster
// that is listed in its catalog believes only witnesses that the same catalog lists.
kv::Suspicion ShardJudge::weigh_other_cluster(ShardId witness,
                                              const Testimonies::Heard& heard) const {
  if (state().is_listed()) {
    if (!is_in_catalog(witness, heard.witness)) return {};
    return {kv::StopReason::kReplaced, heard.testimony.catalog_version};
  }
  if (own() != kHomeShard || !has_address_in(heard.testimony) || was_restored_as_whole()) return {};
  return {kv::StopReason::kUnlisted};
}

kv::Suspicion ShardJudge::weigh_own_past(const Testimony& testimony) const {
  const kv::CommitMark own_mark = links_.own_mark();
  if (own_mark.cluster == 0) return {};
  const kv::CommitMark& mark = testimony.mark;
  const bool is_certain =
      mark.cluster == own_mark.cluster && mark.generation == own_mark.generation &&
      contradicts(own_mark,
                  mark.term < own_mark.term ? node_.raft().terms_until(own_mark.index)
                                            : std::vector<raft::TermRun>(),
                  mark);
  return {.reason = kv::StopReason::kPutBack,
          .catalog_version = own() == kHomeShard ? testimony.catalog_version : 0,
          .generation = mark.generation,
          .committed = is_certain ? Index(UINT64_MAX) : mark.index};
}

bool ShardJudge::has_address_in(const Testimony& testimony) const {
  const raft::Member* self = node_.raft().membership().find(node_.options.id);
  return testimony.address == checksum(node_.peers.hello_to(NodeId(), 0).peer_address) ||
         (self != nullptr && testimony.address == checksum(self->address));
}

void ShardJudge::set_stop(kv::StopReason reason) {
  if (std::exchange(node_.shard_stop, reason) == reason) return;
  if (reason == kv::StopReason::kNone) {
    node_.shard_refusal.reset();
    return node_.log(LogLevel::kInfo, "shard {} serves again", own().value());
  }
  const std::string text = fmt::format("this cluster has stopped serving as shard {}, because {}",
                                       own().value(), explain_stop(reason));
  node_.shard_refusal = kv::Reply::error(resp::ErrorCode::kClusterDown, {text});
  node_.log(LogLevel::kError, "{}. No data is deleted", text);
}

}  // namespace holdfast::node
