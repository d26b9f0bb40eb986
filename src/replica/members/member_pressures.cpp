#include "replica/members/member_pressures.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/patience.hpp"
#include "kv/machine/cold_demand.hpp"
#include "resp/errors.hpp"

namespace holdfast::replica {
namespace {

constexpr Duration kPressureLasts = 4 * wire::kReportInterval;
constexpr Duration kApplyLagMax = std::chrono::milliseconds(250);

}  // namespace

// A complete report without a pressure comes from a node that has none.
void MemberPressures::receive(Instant now, NodeId peer, const wire::Report& report) {
  if (!report.cold_pressure && !report.unix_ms) return;
  const std::uint64_t level = std::min<std::uint64_t>(report.cold_pressure.value_or(0),
                                                      std::to_underlying(ColdPressure::kExhausted));
  peers_[peer] = {static_cast<ColdPressure>(level), now + stretched(kPressureLasts)};
}

void MemberPressures::add_to(wire::Report& report, bool is_complete) {
  const bool is_news = std::exchange(reported_, own_) != own_;
  if (is_news || (is_complete && own_ != ColdPressure::kNone))
    report.cold_pressure = std::to_underlying(own_);
}

void MemberPressures::step(Instant now, ColdPressure own, bool may_lag) {
  own_ = lags(now) && may_lag ? std::max(own, ColdPressure::kBehind) : own;
  quorum_ = ColdPressure::kNone;
  bool has_pressure = own_ != ColdPressure::kNone;
  for (const auto& [peer, told] : peers_) has_pressure |= told.pressure != ColdPressure::kNone;
  if (!has_pressure) return;
  std::erase_if(peers_, [&](const auto& peer) { return peer.second.until <= now; });
  using enum ColdPressure;
  for (const ColdPressure level : {kNone, kBehind, kFailing, kExhausted}) {
    const auto is_within = [&](NodeId node) {
      return pressure_of(node) && pressure_of(node) <= level;
    };
    if (!core_.membership().has_quorum(is_within)) continue;
    quorum_ = level;
    break;
  }
  maybe_transfer_leadership(now);
}

std::optional<ColdPressure> MemberPressures::pressure_of(NodeId node) const {
  if (node == core_.id()) return own_;
  const auto peer = peers_.find(node);
  return peer == peers_.end() ? std::nullopt : std::optional(peer->second.pressure);
}

// Returns whether an entry that was committed a while ago is not applied yet.
bool MemberPressures::lags(Instant now) {
  if (machine_.applied_index() < committed_) return now - committed_at_ > kApplyLagMax;
  committed_ = core_.commit_index();
  committed_at_ = now;
  return false;
}

// An exhausted node may soon stop applying entries, so it must not lead if another one can.
void MemberPressures::maybe_transfer_leadership(Instant now) {
  const bool should_yield = own_ == ColdPressure::kExhausted && quorum_ < ColdPressure::kFailing;
  if (!should_yield || !core_.is_leader() || now < next_transfer_) return;
  next_transfer_ = now + config_.resend_interval;
  for (const auto& [peer, told] : peers_) {
    if (told.pressure < ColdPressure::kFailing && core_.transfer(now, peer)) return;
  }
}

// A node's own entries and those of moves are paced by their senders.
std::optional<kv::Reply> MemberPressures::refuse_exhausted(const kv::Call& write) const {
  kv::ColdDemand demand;
  demand.add(machine_, write, counts_hot_values());
  if (!demand.adds_data && !demand.warms_values) return std::nullopt;
  NodeId node = core_.id();
  for (const auto& [peer, told] : peers_) {
    if (own_ != ColdPressure::kExhausted && told.pressure == ColdPressure::kExhausted) node = peer;
  }
  std::string absent;  // with these voters, a quorum might have room
  for (const raft::Member& member : core_.membership().members) {
    if (own_ != ColdPressure::kExhausted && (member.votes || member.voted) &&
        !pressure_of(member.id))
      absent += fmt::format(", and node {} is down", member.id.value());
  }
  return kv::Reply::error(
      resp::ErrorCode::kDiskFull,
      {fmt::format("the disk of node {} takes no more cold values, and these fill its memory{}: "
                   "until that ends, delete whole keys, for example with DEL",
                   node.value(), absent)});
}

}  // namespace holdfast::replica
