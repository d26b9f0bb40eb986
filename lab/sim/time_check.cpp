#include "sim/time_check.hpp"

#include "sim/monitor.hpp"
#include "sim/process.hpp"

namespace holdfast::sim {

namespace {

// A leader learns the clocks of its peers later by the delay of the network.
constexpr Duration kGainMax = kWallClockErrorMax + std::chrono::milliseconds(150);

// The cluster time in an entry; nothing if it has none.
std::optional<Duration> cluster_time_in(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::kCommand || entry.payload.size() == 0) return std::nullopt;
  Reader reader(entry.payload.view());
  const auto header = kv::get_entry_header(reader);
  if (!header) return std::nullopt;
  return std::chrono::milliseconds(header->cluster_ms);
}

// The first entries of a restored cluster have the time of its backup. They have no requests, so no
// time to live begins in them.
bool may_keep_old_time(const raft::Entry& entry) {
  Reader reader(entry.payload.view().substr(kv::kEntryHeaderBytes));
  const auto batch = kv::get_validated_batch(reader);
  return batch && reader.at_end() &&
         (std::holds_alternative<kv::RaiseRules>(*batch) ||
          std::holds_alternative<kv::Renumber>(*batch));
}

}  // namespace

bool TimeCheck::has_wrong_majority(const raft::Membership& membership, NodeId node) const {
  return membership.has_quorum([&](NodeId id) { return id == node || wrong_.contains(id); });
}

void TimeCheck::written(Instant now, const raft::Membership& membership,
                        const std::vector<raft::Persist>& batches) {
  is_over_ = is_over_ || has_wrong_majority(membership);
  if (is_over_) return;
  const Duration gained = (now - Events::kStart) * skew_ppm_max_ / 1'000'000;
  const Duration latest = unix_time(now) + kWallClockErrorMax + gained + jumps_;
  for (const raft::Persist& batch : batches) {
    for (const raft::Entry& entry : batch.entries) {
      const Duration time = cluster_time_in(entry).value_or(Duration());
      if (time <= latest) continue;
      const auto ahead = std::chrono::duration_cast<std::chrono::milliseconds>(time - latest);
      throw Monitor::Violation("the cluster time follows a wrong wall clock: it is ahead by " +
                               std::to_string(ahead.count()) + " ms more than right clocks allow");
    }
  }
}

void TimeCheck::proposed(Instant now, Term term, const std::vector<raft::Persist>& batches) {
  if (is_over_ || skew_ppm_max_ != 0 || jumps_ != Duration() || !wrong_.empty()) return;
  for (const raft::Persist& batch : batches) {
    for (const raft::Entry& entry : batch.entries) {
      const auto time = cluster_time_in(entry);
      if (!time || entry.term != term || may_keep_old_time(entry)) continue;
      const Duration lag = unix_time(now) - *time;
      lag_max_ = std::max(lag_max_, lag);
      if (lag_max_ - lag <= kGainMax) continue;
      throw Monitor::Violation(
          "keys expire early although all clocks are right: the cluster time fell behind, and has "
          "caught up by " +
          std::to_string((lag_max_ - lag) / std::chrono::milliseconds(1)) + " ms");
    }
  }
}

}  // namespace holdfast::sim
