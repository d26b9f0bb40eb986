#include "replica/time/timekeeper.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace holdfast::replica {

void Timekeeper::set_unix_time(Instant now, std::uint64_t unix_ms) {
  wall_clocks_.set(core_.id(), now, unix_ms);
  if (auto warning = clock_.set_unix_time(now, unix_ms, agreed_unix_ms(now)))
    output_.warnings.push_back(std::move(*warning));
}

void Timekeeper::receive(Instant now, NodeId peer, const wire::Report& report) {
  if (report.unix_ms) wall_clocks_.reported(peer, now, *report.unix_ms);
  if (report.cluster_ms && peer == core_.leader()) clock_.reported(now, *report.cluster_ms);
}

void Timekeeper::notice_leader(Instant now) {
  clock_.follow();
  clock_.set_offset(offset_ms());
  if (core_.is_leader()) clock_.lead(now, machine_.cluster_time_ms(), agreed_unix_ms(now));
}

// Only the leader that causes a jump warns of it, so that the operator finds one warning and not
// one on each node.
std::optional<std::uint64_t> Timekeeper::applied(Instant now, Term term, bool is_live) {
  constexpr std::uint64_t kWarnMs = 60'000;
  clock_.set_offset(offset_ms());
  const auto leap = clock_.applied(now, machine_.cluster_time_ms(), is_live);
  if (!core_.is_leader() || term != core_.term()) return std::nullopt;
  const auto offset = clock_.resume(now, machine_.cluster_time_ms(), agreed_unix_ms(now));
  if (offset) warn_of_offset(*offset);
  if (leap >= kWarnMs) {
    output_.warnings.push_back(fmt::format(
        "the cluster time, by which keys expire, jumped forward by {} s to the wall clocks of the "
        "nodes: either the cluster had no leader for that long, or most of these clocks are wrong",
        leap / 1000));
  }
  return offset;
}

// Returns the time on which the wall clocks of the voters agree, or zero if it is not known.
std::uint64_t Timekeeper::agreed_unix_ms(Instant now) const {
  return wall_clocks_.agreed_ms(now, core_.membership());
}

std::optional<std::uint64_t> Timekeeper::watch_offset(Instant now) {
  offset_check_due_ = now + std::chrono::milliseconds(500);
  if (!kv::has(machine_.rules(), kv::feature::kClockOffset)) return std::nullopt;
  const auto offset = clock_.watch_offset(now, wall_clocks_.latest_ms(now, core_.membership()));
  if (offset) warn_of_offset(*offset);
  return offset;
}

void Timekeeper::warn_of_offset(std::uint64_t ms) {
  const std::uint64_t old_ms = offset_ms();
  if (ms == old_ms) return;
  output_.warnings.push_back(fmt::format(
      "setting the time that clients see {} by {} s, to the wall clocks of a majority. Keys keep "
      "the time that they have left",
      ms > old_ms ? "back" : "forward", (std::max(ms, old_ms) - std::min(ms, old_ms)) / 1000));
}

}  // namespace holdfast::replica
