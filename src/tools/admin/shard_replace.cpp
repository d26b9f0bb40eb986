// `holdfast shard replace`; docs/internals/recovery.md gives the reasons for the order of its
// steps.

#include <fmt/format.h>

#include <algorithm>

#include "base/patience.hpp"
#include "kv/shards/shard_recovery.hpp"
#include "tools/admin/newcomer.hpp"
#include "tools/admin/visit.hpp"

namespace holdfast::tools {
namespace {

std::string also_down(ShardId other) {
  return fmt::format(
      "shard {} is down too. It may be the only one that knows of the last moves, so start it "
      "first. If it is lost as well, use --force. The store is unchanged",
      other.value());
}

class Replacing {
 public:
  Replacing(Environment& environment, Cluster& store, const Replacement& options, Duration timeout)
      : environment_(environment),
        store_(store),
        options_(options),
        shards_(environment, store, timeout) {}

  void run() {
    if (added_.was_removed())
      throw Failure("that cluster was removed from a store. Start it with empty folders");
    const ListedShard* lost = before_.find(id_);
    if (lost == nullptr) throw Failure(fmt::format("the store has no shard {}", id_.value()));
    added_.check_loyalty(*before_.find(kHomeShard));
    check_data(*lost);
    if (id_ == kHomeShard) {
      replace_home();
    } else {
      replace_further_shard(*lost);
    }
    after_first_change([this] { finish(); });
  }

 private:
  void check_gone(const ListedShard& lost) const {
    if (lost.cluster != added_.shard().cluster && has_connected_node(lost))
      throw Failure(fmt::format("nodes of shard {} still run; stop them for good", id_.value()));
  }

  void check_data(const ListedShard& lost) const {
    const ListedShard& added = added_.shard();
    if (is_stopped_as(added, kv::StopReason::kPutBack) && !options_.accepts_loss) {
      throw Failure(
          "that cluster was put back to an earlier state. Start it with its newest disks, or give "
          "the later writes up with --accept-loss");
    }
    if (lost.cluster == added.cluster) return;
    check_gone(lost);
    if (added.is_restored_shard() && added.fields.text("origin") != lost.fields.text("origin"))
      throw Failure("that cluster was restored from a shard of another store");
    if (id_ != kHomeShard && lost.cluster != 0 && added.fields.number("catalog_version") != 0)
      throw Failure("that cluster was a shard before; restore a backup into new folders");
    if (!added.is_restored_shard() && !options_.accepts_loss) {
      throw Failure(
          fmt::format("that cluster lacks the data of shard {0}. Make its folders with "
                      "`holdfast restore --shard {0}`, or give the keys up with --accept-loss",
                      id_.value()));
    }
  }

  std::string find_shard_that_is_down() const {
    for (const ListedShard& shard : shards_.look_at_present().shards) {
      if (shard.id == id_ || shard.cluster == 0 || is_serving(shard)) continue;
      if (shard.id == kHomeShard)
        return "shard 1 is down too. Start or replace it first. The store is unchanged";
      if (!options_.is_forced) return also_down(shard.id);
    }
    return "";
  }

  // Replaces a shard other than shard 1. The remaining shards must agree on the slot owners first,
  // so that the replacement's catalog shows every slot that the lost shard had given away.
  void replace_further_shard(const ListedShard& lost) {
    const ListedShard& added = added_.shard();
    const bool is_listed = lost.cluster == added.cluster;
    if (!is_listed || is_stopped(added))
      shards_.await([this] { return find_shard_that_is_down(); });
    const Words meeting = meeting_with(added);
    added_.demand(meeting_with(*shards_.look().find(kHomeShard)));
    if (!is_listed) {
      added_.await_answer_of(kHomeShard);
      shards_.demand(kHomeShard,
                     {"SHARD", "DETACH", std::to_string(id_.value()), added.fields.text("origin")});
    }
    after_first_change([&] {
      if (!is_listed) {
        await_listing(0, [this](const ListedShard& shard) {
          return !options_.is_forced || is_serving(shard);
        });
      }
      shards_.demand(kHomeShard, meeting);
      if (is_stopped(added)) resume_when_connected({kHomeShard});
    });
  }

  struct Survivors {
    std::vector<ShardId> ids;
    std::string catalog;  // the newest catalog among the surviving shards
    std::uint64_t version = 0;
    bool lists_newcomer = false;
  };

  void ask_survivor(ShardId id, Cluster& cluster, Survivors& survivors) const {
    const ShardedStore survivor(environment_, cluster, stretched(std::chrono::seconds(2)));
    const client::ShardMap map = survivor.look_at_present();
    const ListedShard* own = map.find(id);
    if (own == nullptr || is_stopped_as(*own, kv::StopReason::kReplaced)) return;
    check_gone(*map.find(kHomeShard));
    const std::uint64_t version = own->fields.number("catalog_version");
    std::string catalog = text_in(survivor.demand(cluster, {"SHARD", "CATALOG"}));
    survivors.ids.push_back(id);
    if (version <= survivors.version) return;
    survivors.catalog = std::move(catalog);
    survivors.version = version;
    survivors.lists_newcomer = map.find(kHomeShard)->cluster == added_.shard().cluster;
  }

  Survivors ask_survivors(Store& all) const {
    Survivors survivors;
    for (const ListedShard& shard : before_.shards) {
      if (shard.id == kHomeShard || shard.cluster == 0) continue;
      shards_.await([&]() -> std::string {
        try {
          ask_survivor(shard.id, all.at(shard.id), survivors);
        } catch (const LinkLost&) {
          if (!options_.is_forced) return also_down(shard.id);
        }
        return "";
      });
    }
    if (survivors.ids.empty())
      throw Failure("to replace shard 1, --endpoints must lead to another shard of its store");
    return survivors;
  }

  // Calls `send`, which offers a catalog to a shard, until the shard accepts it. A shard refuses
  // the catalog as long as its clock is behind the time of the last slot move.
  void hand_over(const std::function<resp::Value()>& send) const {
    shards_.await([&]() -> std::string {
      return number_in(send()) ? "a shard's clock is behind those of the others" : "";
    });
  }

  void replace_home() {
    Store all(environment_, store_, before_);
    const Survivors survivors = ask_survivors(all);
    if (!survivors.lists_newcomer || is_stopped(added_.shard()))
      hand_over([&] { return added_.demand({"SHARD", "ADOPT", survivors.catalog}); });
    for (const ShardId id : survivors.ids) added_.await_answer_of(id);
    // This linearizable read waits until the node has applied SHARD ADOPT.
    added_.demand({"SCRIPT", "EXISTS", "none"});
    const std::string catalog = text_in(added_.demand({"SHARD", "CATALOG"}));
    after_first_change([&] {
      for (const ShardId id : survivors.ids)
        hand_over([&] { return shards_.demand(all.at(id), {"SHARD", "FOLLOW", catalog}); });
      resume_when_connected(survivors.ids);
    });
  }

  // Lets the new shard serve, once the shards in `others` have connected to it. The new shard needs
  // these connections to learn which slots the other shards own; see node::ShardGate.
  void resume_when_connected(const std::vector<ShardId>& others) {
    shards_.await([&]() -> std::string {
      for (const ListedShard& shard : added_.look().shards) {
        if (std::ranges::count(others, shard.id) > 0 && !has_connected_node(shard))
          return fmt::format("shard {} has not connected to the new cluster", shard.id.value());
      }
      return "";
    });
    added_.demand({"SHARD", "RESUME"});
  }

  void await_listing(std::uint64_t cluster, const ShardedStore::Selection& matters) const {
    shards_.await_agreement(
        [&](const client::ShardMap& now) {
          return now.find(id_) != nullptr && now.find(id_)->cluster == cluster;
        },
        matters);
  }

  // Tells the new shard to serve the slots whose data is lost. Then waits until the store no longer
  // reports these slots as lost. Otherwise a `holdfast shard status` right afterwards could fail.
  void accept_lost_slots() {
    added_.demand({"SHARD", "ACCEPT"});
    shards_.await([this]() -> std::string {
      std::vector<Fields> rows;
      shards_.look_at_present(&rows);
      for (const Fields& row : rows) {
        if (row.number("shard") == id_.value() && row.number("lost_slots") != 0)
          return "the change has not reached all nodes";
      }
      return "";
    });
  }

  void finish() {
    await_listing(added_.shard().cluster,
                  [this](const ListedShard& shard) { return shard.id == id_; });
    added_.demand({"SCRIPT", "EXISTS", "none"});  // a read that waits until the shard serves
    if (options_.accepts_loss) accept_lost_slots();
    environment_.print(fmt::format("shard {} is replaced\n", id_.value()));
    if (options_.accepts_loss) return;
    for (const Fields& row : Fields::of_rows(added_.demand({"SHARD", "MOVES"}))) {
      if (row.number("shard") != id_.value() || row.number("lost_slots") == 0) continue;
      throw Failure(fmt::format("it has got {} slots after its backup. They stay down until you "
                                "repeat this command with --accept-loss",
                                row.number("lost_slots")),
                    Failure::Kind::kUnknown);
    }
  }

  Environment& environment_;
  Cluster& store_;
  const Replacement& options_;
  const ShardedStore shards_;
  const client::ShardMap before_ = shards_.look_from_member();
  Newcomer added_{environment_, shards_, {options_.addresses, store_.access()}, options_.login};
  const ShardId id_ = added_.shard().id;
};

bool is_other_listed_shard(const ListedShard& shard) {
  return shard.id != kHomeShard && shard.cluster != 0;
}

// Whether shard 1 is to continue without the other shards. That requires:
// - --endpoints and the replacement's addresses both lead to the same shard 1.
// - No other shard is left to supply a catalog.
// - Shard 1 has stopped serving, or an earlier run of this command has already resumed it.
bool is_last_shard(Environment& environment, const ShardedStore& shards, Cluster& store,
                   const Replacement& options) {
  const client::ShardMap map = shards.look_when_connected(store);
  const ListedShard* home = map.find(kHomeShard);
  const auto may_be_alive = [&](const ListedShard& shard) {
    return is_other_listed_shard(shard) && (has_connected_node(shard) || !options.is_forced);
  };
  if (home == nullptr || home->cluster != store.group().cluster() ||
      is_stopped_as(*home, kv::StopReason::kReplaced) ||
      std::ranges::any_of(map.shards, may_be_alive))
    return false;
  if (!is_stopped(*home) && home->fields.number("generation") == 0) return false;
  const Newcomer added(environment, shards, {options.addresses, store.access()}, options.login);
  return added.shard().cluster == home->cluster;
}

// Waits until no shard of the old store tries to connect to shard 1. Shard 1 must not serve alone
// while an old shard still runs. Connection attempts are checked because shard 1's catalog may not
// list every old shard.
void await_silence_of_old_shards(const ShardedStore& shards, Cluster& store) {
  shards.await([&]() -> std::string {
    const auto view = health::decode_view(text_in(shards.demand(store, {"RAFT", "HEALTH", "RAW"})));
    if (!view) throw Failure("the reply to RAFT HEALTH is malformed");
    for (const health::Member& member : view->members) {
      if (member.current() == nullptr || member.facts->obstacles.claiming_shard == 0) continue;
      return fmt::format(
          "shard {} of the old store still runs. Name it in --endpoints to join that store, or "
          "shut it down for good. The store is unchanged",
          member.facts->obstacles.claiming_shard);
    }
    return "";
  });
}

void resume_last_shard(const ShardedStore& shards, Cluster& store, const Replacement& options) {
  const client::ShardMap map = shards.look(store);
  const bool knows_others = std::ranges::any_of(map.shards, is_other_listed_shard);
  if (!options.accepts_loss) {
    throw Failure(
        "to replace shard 1, --endpoints must lead to another shard of its store. If all of them "
        "are gone for good, add --accept-loss");
  }
  if (!is_stopped(*map.find(kHomeShard))) return;
  await_silence_of_old_shards(shards, store);
  // The lost shards may have reported a newer catalog version than shard 1 has. SHARD ADOPT raises
  // the version above all earlier ones, so let shard 1 adopt its own catalog.
  if (knows_others) {
    shards.demand(store, {"SHARD", "ADOPT", text_in(shards.demand(store, {"SHARD", "CATALOG"}))});
  }
  after_first_change([&] {
    shards.demand(store, {"SHARD", "RESUME"});
    shards.await([&] {
      const bool serves = is_serving(*shards.look_at_present().find(kHomeShard));
      return serves ? "" : "shard 1 does not serve yet";
    });
  });
}

}  // namespace

int replace_shard(Environment& environment, Cluster& store, const Replacement& replacement,
                  Duration timeout) {
  const ShardedStore shards(environment, store, timeout);
  if (is_last_shard(environment, shards, store, replacement)) {
    resume_last_shard(shards, store, replacement);
    environment.print("shard 1 serves without the other shards\n");
    return 0;
  }
  Replacing(environment, store, replacement, timeout).run();
  return 0;
}

}  // namespace holdfast::tools
