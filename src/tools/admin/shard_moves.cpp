#include "tools/admin/shard_moves.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "tools/admin/move_progress.hpp"
#include "tools/admin/shard_sizes.hpp"
#include "tools/admin/sharded_store.hpp"
#include "tools/common/terminal.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools {
namespace {

class Moving {
 public:
  using Planner = std::function<Shares(const SlotSet& pinned)>;

  Moving(Environment& environment, Cluster& entry, const MoveOptions& options)
      : environment_(environment),
        entry_(entry),
        store_(environment, entry, options.timeout),
        options_(options) {
    look();
    if (map_.find(kHomeShard) == nullptr)
      throw Failure("--endpoints leads to a shard that was not added yet; name nodes of the store");
  }

  const client::ShardMap& map() const { return map_; }
  const MoveProgress& progress() const { return progress_; }
  ShardSizes sizes() const { return {environment_, entry_, map_, rows_}; }

  // Moves the slots to the shards that `shares` assigns, and waits until that is done. Slots whose
  // keys change too fast to be moved stay behind. A dry run only prints and checks the plan.
  void carry_out(const Shares& shares) {
    if (options_.is_dry_run) environment_.print(sizes().describe(shares));
    if (map_.shards.size() == 1) return;
    if (!missing(shares).empty()) check_room(shares);
    if (!options_.is_dry_run) await(submit(shares), shares);
  }

  // Carries out the planner's result. Slots that can't be moved are pinned, and the planner runs
  // again, so that other slots move instead.
  void balance(const Planner& planner) {
    for (SlotSet pinned;;) {
      const Shares shares = planner(pinned);
      carry_out(shares);
      if (options_.is_dry_run) return;
      if (missing(shares).empty()) break;
      const SlotSet before = pinned;
      pinned.add(missing(shares));
      if (pinned == before) fail_if_any_stays(shares);
      environment_.print(describe_stays() + "; others move instead\n");
    }
    for (const client::ShardMap::Shard& shard : map_.shards)
      environment_.print(
          fmt::format("shard {} has {} slots\n", shard.id.value(), shard.slots.size()));
  }

  void await(std::uint64_t plan, const Shares& shares) {
    const std::size_t slots = missing(shares).size();
    try {
      if (!follow(plan, slots)) give_up(shares, slots);
    } catch (const LinkLost& lost) {
      throw Failure(fmt::format("{}. The move may still go on", lost.what()),
                    Failure::Kind::kUnknown);
    }
    SlotSet unmoved = missing(shares);
    for (const std::uint16_t slot : progress_.stays | std::views::keys)
      unmoved.remove({slot, slot});
    if (!unmoved.empty()) throw Failure("another command has cancelled or changed the plan");
  }

  void fail_if_any_stays(const Shares& wanted) const {
    if (!options_.is_dry_run && !missing(wanted).empty())
      throw Failure(describe_stays() + ". Repeat the command with a higher --max-pause");
  }

 private:
  void look() {
    map_ = store_.look_at_present(&rows_);
    progress_ = MoveProgress(rows_);
  }

  // Returns the slots that are not yet at the shard to which `shares` assigns them.
  SlotSet missing(const Shares& shares) const {
    SlotSet all;
    for (auto [shard, slots] : shares) {
      if (const auto* owner = map_.find(shard)) slots.remove(owner->slots);
      all.add(slots);
    }
    return all;
  }

  std::string describe_stays() const {
    std::string text;
    for (const auto& [slot, key] : progress_.stays) {
      text += fmt::format(
          "{}slot {} stays, because its key {} changes too much to be moved within {}",
          text.empty() ? "" : "\n", slot, in_quotes(key), time_as_text(options_.pause_max));
    }
    return text;
  }

  // Throws if a shard lacks the memory for its slots. Checks twice, because a memory limit that was
  // just raised at a follower takes a moment to propagate.
  void check_room(const Shares& shares) const {
    if (sizes().lack_of_room(shares, options_.may_evict).empty()) return;
    environment_.pause(std::chrono::milliseconds(600));
    const std::string lack = sizes().lack_of_room(shares, options_.may_evict);
    if (!lack.empty()) throw Failure(lack + ". Nothing was moved");
  }

  // Submits `shares` to shard 1 as the new plan of moves, and returns the plan's id.
  std::uint64_t submit(const Shares& shares) {
    const std::int64_t pause_ms = options_.pause_max / std::chrono::milliseconds(1);
    Words words{"SHARD", "PLAN", std::to_string(std::max<std::int64_t>(pause_ms, 1)),
                std::to_string(options_.bytes_per_second)};
    for (const auto& [shard, slots] : shares) {
      for (const SlotSpan span : slots.spans())
        words.insert(words.end(), {std::to_string(span.first), std::to_string(span.last),
                                   std::to_string(shard.value())});
    }
    if (options_.may_evict) words.emplace_back("EVICT");
    store_.note_progress();
    return client::number_in(store_.demand(kHomeShard, words)).value_or(0);
  }

  // Cancels the plan and throws, so that no slots keep moving after the command has failed.
  [[noreturn]] void give_up(const Shares& shares, std::size_t slots) {
    const std::string reason = progress_.trouble;
    follow(submit({}), 0);
    throw Failure(fmt::format("{}. The move is cancelled; {} of {} slots have moved", reason,
                              slots - std::min(slots, missing(shares).size()), slots));
  }

  bool is_over(std::uint64_t plan) const {
    const auto is_late = [](const client::ShardMap::Shard& shard) {
      const auto is_connected = [](const Fields& node) { return node.number("connected") != 0; };
      return shard.fields.number("agrees") == 0 && std::ranges::any_of(shard.nodes, is_connected);
    };
    return progress_.plan >= plan && progress_.left.empty() && !progress_.is_sending &&
           std::ranges::none_of(map_.shards, is_late);
  }

  // Shows the progress until the plan is done. Returns false if an error has stopped the plan.
  bool follow(std::uint64_t plan, std::size_t slots) {
    using std::chrono::milliseconds;
    const Instant begin = environment_.now();
    std::uint64_t bytes = 0;
    std::size_t least_left = SIZE_MAX;
    for (StatusLine status(environment_);;) {
      const auto senders = progress_.senders;
      look();
      if (is_over(plan)) return true;
      if (progress_.plan == plan && progress_.is_stopped) return false;
      for (const auto& [shard, before] : senders) {
        const MoveProgress::Sender& now = progress_.senders[shard];
        if (now.sent_bytes <= before.sent_bytes) continue;
        bytes += now.sent_bytes - before.sent_bytes;
        if (now.trouble.empty()) store_.note_progress();
      }
      const std::size_t left = progress_.plan < plan ? slots : progress_.left.size();
      if (left < least_left) store_.note_progress();
      least_left = std::min(least_left, left);
      fail_if_overdue();
      if (status.is_due()) status.show(progress_text(std::max(slots, left), left, bytes));
      environment_.pause(std::clamp<Duration>((environment_.now() - begin) / 30, milliseconds(30),
                                              milliseconds(200)));
    }
  }

  void fail_if_overdue() const {
    if (!store_.is_overdue()) return;
    throw Failure(
        fmt::format("{}. The move goes on when it can; `holdfast shard cancel` ends it",
                    progress_.trouble.empty() ? "a shard is down, or is not connected to the others"
                                              : progress_.trouble),
        Failure::Kind::kUnknown);
  }

  std::string progress_text(std::size_t slots, std::size_t left, std::uint64_t bytes) const {
    const std::string more =
        progress_.is_trouble_lasting ? progress_.trouble : progress_.rest_text();
    return fmt::format("{} of {} slots moved, {} sent{}{}", slots - left, slots, bytes_text(bytes),
                       more.empty() ? "" : "; ", more);
  }

  Environment& environment_;
  Cluster& entry_;
  ShardedStore store_;
  const MoveOptions& options_;
  client::ShardMap map_;
  std::vector<Fields> rows_;  // the reply to SHARD MOVES
  MoveProgress progress_;
};

}  // namespace

int rebalance_shards(Environment& environment, Cluster& store, const MoveOptions& options) {
  Moving moving(environment, store, options);
  moving.balance([&](const SlotSet& pinned) {
    if (!options.is_by_memory) return even_shares(moving.map(), pinned);
    const ShardSizes sizes = moving.sizes();
    if (!sizes.doubt().empty()) throw Failure(sizes.doubt());
    return shares_by_memory(moving.map(), sizes.bytes(), pinned);
  });
  return 0;
}

int move_slots(Environment& environment, Cluster& store, SlotSpan span, ShardId to,
               const MoveOptions& options) {
  Moving moving(environment, store, options);
  if (moving.map().find(to) == nullptr)
    throw Failure(fmt::format("the store has no shard {}", to.value()));
  Shares shares = moving.progress().coming;
  for (SlotSet& slots : shares | std::views::values) slots.remove(span);
  shares[to].add(span);
  moving.carry_out(shares);
  moving.fail_if_any_stays({{to, SlotSet(span)}});
  if (!options.is_dry_run)
    environment.print(fmt::format("shard {} has the slots {}\n", to.value(), span.text()));
  return 0;
}

int cancel_moves(Environment& environment, Cluster& store, Duration timeout) {
  const MoveOptions options{.timeout = timeout};
  Moving(environment, store, options).carry_out({});
  environment.print("no slots are moving\n");
  return 0;
}

void check_share(Environment& environment, Cluster& store, Cluster& newcomer, ShardId shard,
                 const MoveOptions& options) {
  const Moving moving(environment, store, options);
  ShardSizes sizes = moving.sizes();
  sizes.add_newcomer(shard, newcomer);
  const std::string lack = sizes.lack_of_room(shares_with(moving.map(), shard), options.may_evict);
  if (!lack.empty())
    throw Failure(lack + ", or add it with --no-rebalance. The store is unchanged");
}

void give_share(Environment& environment, Cluster& store, ShardId shard,
                const MoveOptions& options) {
  Moving moving(environment, store, options);
  moving.balance([&](const SlotSet& pinned) { return shares_with(moving.map(), shard, pinned); });
}

void await_share(Environment& environment, Cluster& store, ShardId shard,
                 const MoveOptions& options) {
  Moving moving(environment, store, options);
  Shares share = moving.progress().coming;
  std::erase_if(share, [&](const auto& one) { return one.first != shard || one.second.empty(); });
  if (options.is_dry_run) return environment.print(moving.sizes().describe(share));
  if (!share.empty()) moving.await(moving.progress().plan, share);
  const auto* known = moving.map().find(shard);
  const std::size_t slots = known == nullptr ? 0 : known->slots.size();
  environment.print(fmt::format("shard {} has {} slots{}\n", shard.value(), slots,
                                slots == 0 ? "; `holdfast shard rebalance` gives it some" : ""));
}

void drain_shard(Environment& environment, Cluster& store, ShardId shard,
                 const MoveOptions& options) {
  Moving moving(environment, store, options);
  const Shares shares = shares_without(moving.map(), shard);
  moving.carry_out(shares);
  if (const auto* left = moving.map().find(shard); left != nullptr && !left->slots.empty())
    moving.fail_if_any_stays(shares);
}

}  // namespace holdfast::tools
