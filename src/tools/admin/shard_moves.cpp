// The commands of `holdfast shard` that move slots. They only write a plan, and watch the shards
// carry it out.

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "tools/admin/sharded_store.hpp"
#include "tools/admin/shards.hpp"
#include "tools/common/terminal.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools {
namespace {

// The state of the plan, from SHARD MOVES.
struct MoveProgress {
  explicit MoveProgress(std::vector<Fields> rows) {
    for (Fields& row : rows) {
      const ShardId shard(row.number("shard"));
      plan = row.number("plan");
      coming[shard] = client::slots_in(row.fields["coming"]);
      left.add(coming[shard]);
      room_bytes[shard] = row.number("room_bytes");
      sent_bytes[shard] = row.number("sent_bytes");
      is_sending |= row.number("sending") != 0;
      if (!row.text("trouble").empty())
        trouble =
            fmt::format("shard {} can't send its slots: {}", shard.value(), row.text("trouble"));
      for (const resp::Value& stay : client::items_in(row.fields["stays"])) {
        const auto& pair = client::items_in(stay);
        const auto slot = static_cast<std::uint16_t>(client::number_in(pair.at(0)).value_or(0));
        stays[slot] = client::text_in(pair.at(1));
      }
    }
    for (const std::uint16_t slot : stays | std::views::keys) left.remove({slot, slot});
  }

  std::uint64_t plan = 0;
  Shares coming;
  SlotSet left;  // of these, without those that stay
  std::map<ShardId, std::uint64_t> room_bytes, sent_bytes;
  std::map<std::uint16_t, std::string> stays;
  bool is_sending = false;
  std::string trouble;
};

class Moving {
 public:
  Moving(Environment& environment, Cluster& entry, const MoveOptions& options)
      : environment_(environment), store_(environment, entry, options.timeout), options_(options) {
    look();
    if (map_.find(kHomeShard) == nullptr)
      throw Failure("--endpoints leads to a shard that was not added yet; name nodes of the store");
  }

  const client::ShardMap& map() const { return map_; }
  const MoveProgress& progress() const { return progress_; }
  ShardedStore& store() { return store_; }

  // The slots of `shares` that are elsewhere.
  SlotSet missing(const Shares& shares) const {
    SlotSet all;
    for (auto [shard, slots] : shares) {
      if (const auto* owner = map_.find(shard)) slots.remove(owner->slots);
      all.add(slots);
    }
    return all;
  }

  // Returns when all slots have moved, except those that stay.
  void carry_out(const Shares& shares) {
    if (map_.shards.size() == 1) return;
    check_room(shares);
    Words words{"SHARD", "PLAN",
                std::to_string(
                    std::max<std::int64_t>(options_.pause_max / std::chrono::milliseconds(1), 1)),
                std::to_string(options_.bytes_per_second)};
    for (const auto& [shard, slots] : shares) {
      for (const SlotSpan span : slots.spans())
        words.insert(words.end(), {std::to_string(span.first), std::to_string(span.last),
                                   std::to_string(shard.value())});
    }
    follow(client::number_in(store_.demand(kHomeShard, words)).value_or(0), missing(shares).size());
    SlotSet unmoved = missing(shares);
    for (const std::uint16_t slot : progress_.stays | std::views::keys)
      unmoved.remove({slot, slot});
    if (!unmoved.empty()) throw Failure("another command has cancelled or changed the plan");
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
  void fail_if_any_stays(const Shares& wanted) const {
    if (!missing(wanted).empty())
      throw Failure(describe_stays() + ". Repeat the command with a higher --max-pause");
  }

 private:
  void look() {
    std::vector<Fields> rows;
    map_ = store_.look_at_present(&rows);
    progress_ = MoveProgress(std::move(rows));
  }

  // It assumes that all slots of a shard are equally large. The shards check each step again.
  void check_room(const Shares& shares) const {
    for (const auto& [to, slots] : shares) {
      std::uint64_t bytes = 0;
      for (const client::ShardMap::Shard& from : map_.shards) {
        if (from.id == to || from.slots.empty() || from.fields.number("keys") == 0) continue;
        SlotSet kept = from.slots;
        kept.remove(slots);
        bytes += from.fields.number("data_bytes") / from.slots.size() *
                 (from.slots.size() - kept.size());
      }
      const auto room = progress_.room_bytes.find(to);
      if (room == progress_.room_bytes.end() || bytes <= room->second || !is_up(*map_.find(to)))
        continue;
      throw Failure(
          fmt::format("shard {} would get about {}, but has room for {} under its "
                      "maxmemory. Nothing was moved",
                      to.value(), bytes_text(bytes), bytes_text(room->second)));
    }
  }

  static bool is_up(const client::ShardMap::Shard& shard) {
    return shard.fields.number("leader") != 0;
  }

  void follow(std::uint64_t plan, std::size_t slots) {
    const auto is_late = [](const client::ShardMap::Shard& shard) {
      const auto is_connected = [](const Fields& node) { return node.number("connected") != 0; };
      return shard.fields.number("agrees") == 0 && std::ranges::any_of(shard.nodes, is_connected);
    };
    const Instant begin = environment_.now();
    std::uint64_t bytes = 0;
    std::size_t least_left = SIZE_MAX;
    for (StatusLine status(environment_);; environment_.pause(std::chrono::milliseconds(30))) {
      const auto sent_before = progress_.sent_bytes;
      look();
      const std::size_t left = progress_.plan < plan ? slots : progress_.left.size();
      if (progress_.plan >= plan && left == 0 && !progress_.is_sending &&
          std::ranges::none_of(map_.shards, is_late))
        return;
      const std::uint64_t bytes_before = bytes;
      for (const auto& [shard, sent] : sent_before)
        bytes += std::max(progress_.sent_bytes[shard], sent) - sent;
      if (left < least_left || (bytes > bytes_before && progress_.trouble.empty()))
        store_.note_progress();
      least_left = std::min(least_left, left);
      if (store_.is_overdue()) {
        throw Failure(
            fmt::format("{}. The move goes on when it can; `holdfast shard cancel` ends it",
                        progress_.trouble.empty()
                            ? "a shard is down, or is not connected to the others"
                            : progress_.trouble),
            Failure::Kind::kUnknown);
      }
      if (status.is_due()) status.show(progress_text(std::max(slots, left), left, bytes, begin));
    }
  }

  std::string progress_text(std::size_t slots, std::size_t left, std::uint64_t bytes,
                            Instant begin) const {
    std::string text =
        fmt::format("{} of {} slots moved, {} sent", slots - left, slots, bytes_text(bytes));
    if (!progress_.trouble.empty()) return text + "; " + progress_.trouble;
    if (left == slots || left == 0) return text;
    const Duration rest = (environment_.now() - begin) / static_cast<std::int64_t>(slots - left) *
                          static_cast<std::int64_t>(left);
    return fmt::format("{}, about {} left", text,
                       time_as_text(std::chrono::ceil<std::chrono::seconds>(rest)));
  }

  Environment& environment_;
  ShardedStore store_;
  const MoveOptions& options_;
  client::ShardMap map_;
  MoveProgress progress_{{}};
};

}  // namespace

Shares even_shares(const client::ShardMap& map, ShardId leaving, const SlotSet& pinned) {
  // The shards that have the most keep the odd slots.
  std::vector<const client::ShardMap::Shard*> by_size;
  for (const client::ShardMap::Shard& shard : map.shards) {
    if (shard.id != leaving) by_size.push_back(&shard);
  }
  std::ranges::stable_sort(by_size, std::greater(),
                           [](const auto* shard) { return shard->slots.size(); });
  Shares shares;
  std::map<ShardId, std::size_t> missing;
  SlotSet spare{SlotSpan()};
  const auto fill = [&](ShardId shard, SlotSet from) {
    for (SlotSpan span : from.spans()) {
      if (missing[shard] == 0) return;
      span.last =
          static_cast<std::uint16_t>(span.first + std::min(span.size(), missing[shard]) - 1);
      missing[shard] -= span.size();
      shares[shard].add(span);
      spare.remove(span);
    }
  };
  for (std::size_t rank = 0; const client::ShardMap::Shard* shard : by_size) {
    missing[shard->id] = (kSlotCount + by_size.size() - 1 - rank++) / by_size.size();
    SlotSet free = shard->slots, fixed = shard->slots;
    free.remove(pinned);
    fixed.remove(free);
    fill(shard->id, fixed);
    fill(shard->id, free);
  }
  for (const ShardId shard : missing | std::views::keys) fill(shard, spare);
  return shares;
}

int rebalance_shards(Environment& environment, Cluster& store, const MoveOptions& options) {
  Moving moving(environment, store, options);
  for (SlotSet pinned;;) {
    const Shares shares = even_shares(moving.map(), {}, pinned);
    moving.carry_out(shares);
    if (moving.missing(shares).empty()) break;
    const SlotSet before = pinned;
    pinned.add(moving.missing(shares));
    if (pinned == before) moving.fail_if_any_stays(shares);
    environment.print(moving.describe_stays() + "; others move instead\n");
  }
  for (const client::ShardMap::Shard& shard : moving.map().shards)
    environment.print(fmt::format("shard {} has {} slots\n", shard.id.value(), shard.slots.size()));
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
  environment.print(fmt::format("shard {} has the slots {}\n", to.value(), span.text()));
  return 0;
}

// When all shards know the plan, none of them can give a slot to the one that leaves.
int remove_shard(Environment& environment, Cluster& store, ShardId shard,
                 const MoveOptions& options) {
  if (shard == kHomeShard)
    throw Failure("shard 1 keeps the users, the functions and the other databases, and stays");
  Moving moving(environment, store, options);
  if (moving.map().find(shard) == nullptr) {
    environment.print(fmt::format("the store has no shard {}\n", shard.value()));
    return 0;
  }
  const Shares shares = even_shares(moving.map(), shard);
  moving.carry_out(shares);
  if (const auto* left = moving.map().find(shard); left != nullptr && !left->slots.empty())
    moving.fail_if_any_stays(shares);
  moving.store().await_agreement([](const client::ShardMap&) { return true; });
  moving.store().demand(kHomeShard, {"SHARD", "REMOVE", std::to_string(shard.value())});
  moving.store().await_agreement(
      [&](const client::ShardMap& map) { return map.find(shard) == nullptr; });
  environment.print(
      fmt::format("shard {} has left the store. Its nodes redirect clients until you stop them\n",
                  shard.value()));
  return 0;
}

int cancel_moves(Environment& environment, Cluster& store, Duration timeout) {
  const MoveOptions options{.timeout = timeout};
  Moving(environment, store, options).carry_out({});
  environment.print("no slots are moving\n");
  return 0;
}

}  // namespace holdfast::tools
