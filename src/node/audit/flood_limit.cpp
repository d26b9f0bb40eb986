#include "node/audit/flood_limit.hpp"

#include <utility>

namespace holdfast::node {

// Beyond the limit, the first entry of each source is still admitted. If there are very many
// sources, further hosts share one, so that the memory and the number of sums stay bounded.
bool FloodLimit::admits(Instant now, const frontend::AuditEntry& entry) {
  constexpr std::size_t kEntriesMax = 100, kSourcesMax = 1000;
  if (!entry.is_routine()) return true;
  if (accounts_.empty()) minute_ends_at_ = now + std::chrono::minutes(1);
  Account& account = accounts_[{entry.user, entry.outcome}];
  Source source{entry.event, entry.command, entry.via,
                entry.address.substr(0, entry.address.rfind(':'))};
  if (account.excess.size() >= kSourcesMax && !account.excess.contains(source))
    std::get<std::string>(source).clear();
  const auto [excess, is_new] = account.excess.try_emplace(std::move(source));
  if (++account.entries <= kEntriesMax || is_new) return true;
  excess->second += entry.count;
  return false;
}

std::vector<frontend::AuditEntry> FloodLimit::take_sums() {
  minute_ends_at_ = Instant::max();
  std::vector<frontend::AuditEntry> sums;
  for (const auto& [owner, account] : std::exchange(accounts_, {})) {
    for (const auto& [source, count] : account.excess) {
      if (count == 0) continue;
      const auto& [event, command, via, host] = source;
      sums.push_back({.event = event,
                      .outcome = owner.second,
                      .user = owner.first,
                      .address = host,
                      .via = via,
                      .command = command,
                      .count = count});
    }
  }
  return sums;
}

}  // namespace holdfast::node
