#include "tools/backup/log_copier.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tools/common/terminal.hpp"

namespace holdfast::tools {
namespace {

constexpr auto kConfirmInterval = std::chrono::milliseconds(500);
constexpr std::uint64_t kClockDifferenceMaxMs = 60'000;
constexpr std::size_t kHeldEntryBytesMax = 2 << 20;

}  // namespace

LogCopier::LogCopier(Environment& environment, Cluster& cluster, ArchiveWriter& archive,
                     LogHealth& health, SaveRounds& rounds, const ShardDuty* duty)
    : environment_(environment),
      cluster_(cluster),
      archive_(archive),
      health_(health),
      rounds_(rounds),
      duty_(duty),
      source_(environment, cluster, duty != nullptr && duty->from_birth) {}

LogCopier::Copied LogCopier::copy(bool is_urgent) {
  SaveRounds::Poll round{.asked_at = environment_.now(),
                         .saved_as_of = health_.standing().saved_as_of};
  const bool confirms = is_urgent || round.asked_at >= confirm_due_;
  const EntrySource::Delivery delivery = poll(confirms);
  if (delivery.skip_to) {
    skip(delivery);
    return {.has_skipped = true};
  }
  hold(delivery.entries);
  const bool is_confirmed = delivery.complete_ms != 0;
  round.has_entries = held_.count > 0;
  // A cluster that does not confirm may be lost, and then only this process has the held entries.
  const bool may_hold = (is_confirmed || !confirms) && archive_.has_base() &&
                        held_.entries.size() < kHeldEntryBytesMax;
  round.is_urgent = is_urgent || (round.has_entries && !may_hold);
  if (!rounds_.is_due(round) && is_confirmed) round.is_urgent = archive_.stand_by();
  const bool is_due = rounds_.is_due(round);
  const Copied copied{.is_much = delivery.entries.size() >= rounds_.pace().busy_bytes,
                      .has_written = is_due && (round.has_entries || is_confirmed),
                      .is_confirmed = is_due && is_confirmed};
  if (copied.has_written) {
    save(delivery.complete_ms);
    rounds_.note_saved(round, environment_.now());
  }
  if (copied.is_confirmed) {
    health_.note_saved_as_of(round.asked_at);
    goal_.reset();
  } else if (is_confirmed) {
    health_.note_current();
  } else if (copied.has_written) {
    health_.note_advance();
    if (copied.is_much) note_backlog({delivery.commit, round.asked_at});
  }
  if (is_confirmed) confirm_due_ = environment_.now() + kConfirmInterval;
  return copied;
}

// Under heavy writes, the archiver may never reach the newest entry, so no node confirms it. Then
// the archive is complete up to an earlier time once it has passed the commit index of that time.
void LogCopier::note_backlog(Goal present) {
  if (goal_ && archive_.head().last < goal_->commit) return;
  if (goal_) health_.note_saved_as_of(goal_->asked_at);
  goal_ = present;
}

ArchivePosition LogCopier::position() {
  ArchivePosition position{archive_.head()};
  if (held_.count > 0) {
    position.caveat = {"HELD", std::to_string(position.last.value())};
    position.last = position.last.plus(held_.count);
    position.last_checksum = held_.last_checksum;
  }
  if (const auto objection = health_.take_objection())
    position.caveat = {"NOBASE", std::to_string(*objection)};
  return position;
}

EntrySource::Delivery LogCopier::poll(bool confirms) {
  try {
    EntrySource::Delivery delivery = source_.poll(position(), confirms);
    archive_.note_offset(delivery.offset);
    if (delivery.complete_ms != 0)
      check_clock(archive_.head().offsets.unix_ms(delivery.complete_ms));
    return delivery;
  } catch (const Failure&) {
    if (held_.count > 0) save(0);
    if (duty_ == nullptr || !duty_->store_answers || !cluster_.group().is_gone()) throw;
    of_other_cluster_.show(
        environment_,
        label_of(cluster_) +
            "another cluster has its addresses; waiting for `holdfast shard replace`");
    return {};
  }
}

void LogCopier::hold(const std::string& entries) {
  if (entries.empty()) return;
  replica::EntryView last;
  for (Reader in(entries); !in.at_end(); ++held_.count) last = replica::get_entry_view(in).value();
  held_.last_checksum = entry_checksum(last);
  held_.entries += entries;
}

void LogCopier::save(std::uint64_t complete_ms) {
  archive_.append(std::exchange(held_, {}).entries, complete_ms);
}

void LogCopier::skip(const EntrySource::Delivery& delivery) {
  if (held_.count > 0) save(0);
  if (duty_ == nullptr && cluster_.shard()) return;
  const ArchiveLogHeader gap =
      archive_.skip_to(delivery.skip_to, delivery.cluster, duty_ == nullptr ? 0 : duty_->generation,
                       delivery.skipped_checksum);
  if (!gap.previous) return;
  environment_.notice(
      label_of(cluster_) +
      fmt::format("gap in the archive: {}, because the nodes have dropped them. No moment "
                  "between then and the next base backup can be restored",
                  describe_gap(gap)));
}

void LogCopier::check_clock(std::uint64_t cluster_ms) {
  const std::uint64_t own_ms = environment_.unix_ms();
  const std::uint64_t difference_ms = std::max(own_ms, cluster_ms) - std::min(own_ms, cluster_ms);
  if (difference_ms <= kClockDifferenceMaxMs) return;
  of_wrong_clock_.show(
      environment_,
      fmt::format("this machine's clock is {} s {} the cluster time; check NTP. Old files are "
                  "removed by the earlier of the two",
                  difference_ms / 1000, own_ms < cluster_ms ? "behind" : "ahead of"));
}

}  // namespace holdfast::tools
