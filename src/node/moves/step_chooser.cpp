#include "node/moves/step_chooser.hpp"

#include "health/text.hpp"
#include "kv/store/keyspace.hpp"
#include "kv/store/moving_keys.hpp"

namespace holdfast::node {

namespace {

constexpr std::uint64_t kStepBytesMax = 256 << 20;
// A target must be full for this long before the move is reported as stopped, because freed memory
// or a raised limit takes a moment to show in its reports.
constexpr Duration kFullTargetPatience = std::chrono::seconds(2);
// How long to wait before retrying slots that the target has refused for lack of space. The cause
// may be a full cache, which the target's reports don't show, so only a retry can tell whether
// there is space again. A change of the target's settings ends the wait early.
constexpr Duration kRefusedStepPause = std::chrono::minutes(1);

}  // namespace

void StepChooser::begin_plan() {
  targets_.clear();
  done_with_.reset();
  widen();
}

std::optional<StepChooser::Choice> StepChooser::next(Instant now) {
  const kv::Moves& moves = shards().moves;
  std::optional<Obstacle> worst;
  for (auto [to, slots] : moves.plan.slots) {
    slots.remove(shards().hidden_slots());
    for (const std::uint16_t slot : moves.pinned | std::views::keys) slots.remove({slot, slot});
    if (to == shards().own || slots.empty()) continue;
    const auto span = choose(now, slots.spans().front(), to);
    if (span) return Choice{*span, to};
    if (!worst || worst->text.empty() || span.error().is_lasting) worst = span.error();
  }
  if (!worst) {
    meter_.note_trouble({});
    if (moves.lost.empty()) done_with_ = shards().slots;
  } else if (worst->is_lasting) {
    meter_.note_stop(worst->text);
  } else if (!worst->text.empty()) {
    meter_.note_trouble(worst->text);
  }
  return std::nullopt;
}

std::expected<SlotSpan, StepChooser::Obstacle> StepChooser::choose(Instant now, SlotSpan wanted,
                                                                   ShardId to) {
  const kv::MovePlan& plan = shards().moves.plan;
  const ShardReport* report = links_.report_of(links_.contact_of(to));
  const std::string is_down = fmt::format("shard {} is down", to.value());
  if (report == nullptr) return std::unexpected(Obstacle{is_down});
  if (node_.sending.trouble == is_down) meter_.note_trouble({});
  Target& target = targets_[to];
  const Instant full_since = std::exchange(target.full_since, {}).value_or(now);
  const kv::MoveStatus& status = report->moves;
  if (status.is_receiving || report->standing.catalog_version < plan.id)
    return std::unexpected(Obstacle{""});
  const Size size = size_at(status, wanted.first);
  const bool fits_memory = size.memory <= status.room_for(plan).bytes;
  const kv::Room room = fits_memory ? status.disk_room_for(plan) : status.room_for(plan);
  const std::uint64_t bytes = fits_memory ? size.disk : size.memory;
  if (bytes <= room.bytes) {
    if (target.refusals > 1 && now < target.refused_at + kRefusedStepPause &&
        target.tried_catalog == report->standing.catalog_version)
      return std::unexpected(Obstacle{target.refusal, true});
    target.tried_catalog = report->standing.catalog_version;
    return first_part(wanted, status);
  }
  if (status.is_sweeping || status.outgoing_step) return std::unexpected(Obstacle{""});
  target.full_since = full_since;
  const bool is_lasting = now - full_since >= kFullTargetPatience;
  // kRefusedStepPause is for a lack of space that the target's reports don't show. Here they do
  // show it. So forget the refusals, and resume as soon as a report shows free space.
  if (is_lasting) target.refusals = 0;
  return std::unexpected(
      Obstacle{fmt::format("shard {} has no room for slot {} with {}: {} leaves {}", to.value(),
                           wanted.first, health::size_text(bytes), room.limit_text(),
                           health::size_text(room.bytes)),
               is_lasting});
}

std::uint64_t StepChooser::step_bytes_max() const {
  const std::uint64_t maxmemory = node_.options.maxmemory;
  if (!node_.replica.machine().tiering().is_on || maxmemory == 0) return kStepBytesMax;
  return std::min(kStepBytesMax, maxmemory / 8);
}

StepChooser::Size StepChooser::size_at(const kv::MoveStatus& target, std::uint16_t slot) const {
  const kv::Keyspace& keyspace = node_.replica.machine().keyspace(0);
  const std::uint64_t whole = kv::memory_of_slot(keyspace, slot);
  return {target.tiered ? kv::pinned_memory_of_slot(keyspace, slot) : whole, whole,
          keyspace.tables().disk_bytes_of_slot(slot)};
}

SlotSpan StepChooser::first_part(SlotSpan wanted, const kv::MoveStatus& target) const {
  const auto most_of = [](const kv::Room& room) { return room.bytes - room.bytes / 4; };
  const kv::MovePlan& plan = shards().moves.plan;
  const Size size_max{most_of(target.room_for(plan)), step_bytes_max(),
                      most_of(target.disk_room_for(plan))};
  SlotSpan span{wanted.first, wanted.first};
  Size size = size_at(target, span.first);
  for (std::size_t filled = 1; span.last < wanted.last && filled < slots_max_; ++span.last) {
    const Size more = size_at(target, static_cast<std::uint16_t>(span.last + 1));
    if (more.whole == 0) continue;
    size = {size.memory + more.memory, size.whole + more.whole, size.disk + more.disk};
    if (size.memory > size_max.memory || size.whole > size_max.whole || size.disk > size_max.disk)
      break;
    ++filled;
  }
  return span;
}

void StepChooser::step_refused(ShardId to, std::string reason) {
  ++targets_[to].refusals;
  targets_[to].refusal = std::move(reason);
  targets_[to].refused_at = node_.now();
}

bool StepChooser::narrow(SlotSpan span) {
  if (slots_max_ == 1) return false;
  slots_max_ = std::max<std::size_t>(std::min(slots_max_, span.size()) / 4, 1);
  return true;
}

}  // namespace holdfast::node
