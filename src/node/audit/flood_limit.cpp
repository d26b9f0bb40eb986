#include "node/audit/flood_limit.hpp"

#include <utility>

namespace holdfast::node {
namespace {

// Estimates the length of an entry's line, in units of a line without arguments. The escapes for
// one byte of an argument take up to six bytes.
std::size_t audit_weight(const frontend::AuditEntry& entry) {
  std::size_t weight = 1;
  for (const std::string& argument : entry.arguments) weight += 4 + argument.size() / 8;
  return weight;
}

// Returns a sum for all entries of this user, command and outcome.
frontend::AuditEntry coarse_sum_of(const frontend::AuditEntry& entry) {
  return {.event = entry.event,
          .outcome = entry.outcome,
          .user = entry.user,
          .via = entry.via,
          .command = entry.command,
          .is_unprivileged = entry.is_unprivileged};
}

// Returns a sum for the entries that differ from this one only in the client's port.
frontend::AuditEntry exact_sum_of(frontend::AuditEntry entry) {
  entry.address = entry.address.substr(0, entry.address.rfind(':'));
  entry.count = 1;
  return entry;
}

}  // namespace

// Beyond kEntriesMax, only the first entry of each sum is admitted. Beyond kWeightMax, new hosts
// and arguments get no sums of their own, so that neither can be varied to get further lines.
bool FloodLimit::admits(Instant now, const frontend::AuditEntry& entry) {
  constexpr std::size_t kEntriesMax = 100, kWeightMax = 1000;
  if (!entry.is_routine()) return true;
  if (accounts_.empty()) minute_ends_at_ = now + std::chrono::minutes(1);
  const bool is_of_anybody =
      entry.event == kv::AuditEvent::kLogin && entry.outcome != kv::AuditOutcome::kOk;
  Account& account = accounts_[{is_of_anybody ? std::nullopt : entry.user, entry.outcome}];
  const std::size_t weight = audit_weight(entry);
  const bool has_room = account.weight + weight <= kWeightMax;
  frontend::AuditEntry sum = weight <= kWeightMax ? exact_sum_of(entry) : coarse_sum_of(entry);
  if (!has_room && !account.excess.contains(sum)) sum = coarse_sum_of(entry);
  const auto [excess, is_new] = account.excess.try_emplace(std::move(sum));
  const bool is_admitted = (++account.entries <= kEntriesMax && has_room) || is_new;
  if (!is_admitted) excess->second += entry.count;
  if (is_admitted && has_room) account.weight += weight;
  return is_admitted;
}

std::vector<frontend::AuditEntry> FloodLimit::take_sums() {
  minute_ends_at_ = Instant::max();
  std::vector<frontend::AuditEntry> sums;
  for (const auto& [owner, account] : std::exchange(accounts_, {})) {
    for (const auto& [sum, count] : account.excess) {
      if (count > 0) sums.emplace_back(sum).count = count;
    }
  }
  return sums;
}

}  // namespace holdfast::node
