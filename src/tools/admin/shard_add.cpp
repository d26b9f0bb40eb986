// `holdfast shard add`.

#include <fmt/format.h>

#include <algorithm>

#include "health/store_checks.hpp"
#include "tools/admin/newcomer.hpp"
#include "tools/admin/visit.hpp"

namespace holdfast::tools {
namespace {

bool overlap(const ListedShard& one, const ListedShard& other) {
  SlotSet rest = one.slots;
  rest.remove(other.slots);
  return rest != one.slots;
}

void check_restored_shard(const client::ShardMap& map, const ListedShard& added) {
  if (map.find(added.id)->fields.text("origin") != added.fields.text("origin")) {
    throw Failure(
        fmt::format("that cluster lacks the data of shard {0}. Make its folders with `holdfast "
                    "restore --shard {0}`",
                    added.id.value()));
  }
  for (const ListedShard& shard : map.shards) {
    if (shard.cluster == 0 || !overlap(shard, added)) continue;
    throw Failure(
        fmt::format("shards {} and {} own the same slots, so they are of different moments. "
                    "Restore all shards from one backup, or with the same --until",
                    shard.id.value(), added.id.value()));
  }
}

void check_new_shard(const client::ShardMap& map, const ListedShard& added) {
  if (added.id == kHomeShard) {
    throw Failure("that cluster is a shard 1. Start the new nodes with --shard " +
                  std::to_string(map.shards.back().id.value() + 1));
  }
  if (is_stopped(added))
    throw Failure("that cluster has stopped serving; see `holdfast shard replace --accept-loss`");
  const ListedShard* known = map.find(added.id);
  if (known != nullptr && known->cluster == 0) return check_restored_shard(map, added);
  if (known == nullptr && added.is_restored_shard())
    throw Failure("that cluster was restored from a shard of another store");
  if (known != nullptr && known->cluster != added.cluster)
    throw Failure(
        fmt::format("the store has another shard {} already. If that is lost, see "
                    "`holdfast shard replace`",
                    added.id.value()));
}

void check_same_backup(Environment& environment, const ShardedStore& shards,
                       const ListedShard& added, bool is_forced) {
  const auto map = client::ShardMap::of(shards.demand(kHomeShard, {"SHARD", "STATUS"}));
  const std::uint64_t first = map.shards.at(0).fields.number("backup_tag");
  const std::uint64_t own = added.fields.number("backup_tag");
  if (first == 0 || own == 0 || first == own) return;
  const std::string text = fmt::format(
      "shards 1 and {} were restored from different backups or moments", added.id.value());
  if (is_forced) return environment.notice("warning: " + text);
  throw Failure(text + ". Restore all shards from the same one, or join them with --force");
}

// Throws if clients have recently sent cross-slot requests that would be refused once the store has
// several shards. Asking one node is enough, because each node has the statistics of all members.
void check_requests(Cluster& store, const ListedShard& home) {
  std::vector<Address> addresses = store.group().addresses();
  std::ranges::copy(home.client_addresses(), std::back_inserter(addresses));
  std::string last_cause;
  for (const Address& address : addresses) {
    const Testimony view = ask_for_view(store, address);
    if (!view) {
      last_cause = address.to_string() + ": " + view.error().cause;
      continue;
    }
    const std::string spanning = health::spanning_requests(*view);
    if (spanning.empty()) return;
    throw Failure(spanning + " With --force, the shard is added all the same");
  }
  throw Failure("no node tells whether requests span slots (" + last_cause +
                "); see `holdfast doctor`, or use --force");
}

// Transfers the new shard's leadership to a node chosen by the shard's number. Each new cluster
// elects its first node, so all shards' leaders could otherwise end up on the same machine. A
// failed transfer is ignored, because any leader works.
void spread_leader(Cluster& cluster, const ListedShard& shard) {
  const Fields& node = shard.nodes[(shard.id.value() - 1) % shard.nodes.size()];
  if (node.number("id") == shard.fields.number("leader")) return;
  try {
    cluster.call({"RAFT", "TRANSFER", node.text("id")}, {Choice::kLeader, Duration()});
  } catch (const Failure&) {  // NOLINT(bugprone-empty-catch)
  }
}

// A readmitted shard is listed with the members that it had at its removal, which may all have been
// replaced. It does not list itself, so its shard ports are unknown until the store has reached it.
void tell_present_members(const ShardedStore& shards, Newcomer& added, ListedShard listed) {
  listed.nodes.clear();
  Words meeting = meeting_with(listed);
  for (const Fields& member : Fields::of_rows(added.demand({"RAFT", "MEMBERS"}))) {
    const std::string port = member.text("client_address");
    if (!port.empty())
      meeting.insert(meeting.end(), {member.text("id"), member.text("address"), port, port});
  }
  shards.demand(kHomeShard, meeting);
}

// Introduces the new cluster and shard 1 to each other. The store is changed last, after the new
// cluster has accepted SHARD MEET and has reached shard 1.
void enlist(const ShardedStore& shards, Newcomer& added, const ListedShard& home,
            const ListedShard* known) {
  const ListedShard& shard = added.shard();
  const Words readmission{"SHARD", "READMIT", std::to_string(shard.id.value()),
                          fmt::format("{:x}", shard.cluster)};
  if (added.was_removed()) {
    const bool is_out_of_reach =
        known != nullptr && known->cluster == shard.cluster && known->fields.number("agrees") == 0;
    if (is_out_of_reach) return tell_present_members(shards, added, *known);
    added.await_answer_of(kHomeShard);
    shards.demand(kHomeShard, readmission);
    return;
  }
  const Words meeting = meeting_with(shard);
  added.demand(meeting_with(home));
  // Check that the new cluster can reach shard 1. Skip this if the store already lists the cluster.
  // Such a cluster may have outdated addresses for shard 1, and must wait for shard 1 to connect.
  if (known == nullptr || known->cluster == 0) added.await_answer_of(kHomeShard);
  try {
    shards.demand(kHomeShard, meeting);
  } catch (const Failure& failure) {
    // A shard that was down during its removal does not know of it, so was_removed() is false.
    // SHARD MEET fails for such a shard, but SHARD READMIT succeeds.
    const bool may_be_removed = known == nullptr && added.map().find(kHomeShard) != nullptr;
    if (failure.kind != Failure::Kind::kFailed || !may_be_removed ||
        number_in(shards.demand(kHomeShard, readmission)) != 1U)
      throw;
  }
}

}  // namespace

int add_shard(Environment& environment, Cluster& store, const Addition& addition,
              const MoveOptions& options) {
  const ShardedStore shards(environment, store, options.timeout);
  const client::ShardMap before = shards.look_from_member(true);
  Newcomer added(environment, shards, {addition.addresses, store.access()}, addition.login);
  const ListedShard& home = *before.find(kHomeShard);
  const ListedShard& shard = added.shard();
  const ListedShard* known = before.find(shard.id);
  check_new_shard(before, shard);
  added.check_loyalty(home);
  if (known != nullptr && known->cluster == 0)
    check_same_backup(environment, shards, shard, addition.is_forced);
  if (before.shards.size() == 1 && !addition.is_forced) check_requests(store, home);
  if (known == nullptr && addition.rebalances)
    check_share(environment, store, added.cluster(), shard.id, options);
  const auto share = [&] {
    if (!addition.rebalances || shard.is_restored_shard()) return;
    (known == nullptr ? give_share : await_share)(environment, store, shard.id, options);
  };
  if (options.is_dry_run) {
    environment.print(fmt::format("shard {} would belong to the store\n", shard.id.value()));
    share();
    return 0;
  }
  enlist(shards, added, home, known);
  after_first_change([&] {
    shards.await_agreement(
        [&](const client::ShardMap& now) {
          return now.find(shard.id) != nullptr && now.find(shard.id)->cluster == shard.cluster;
        },
        [&](const ListedShard& listed) { return listed.id == shard.id; });
    environment.print(fmt::format("shard {} belongs to the store\n", shard.id.value()));
    if (known == nullptr && !added.was_removed()) spread_leader(added.cluster(), shard);
    share();
  });
  return 0;
}

}  // namespace holdfast::tools
