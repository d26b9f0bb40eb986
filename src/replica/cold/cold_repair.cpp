#include "replica/cold/cold_repair.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "kv/core/text.hpp"

namespace holdfast::replica {
namespace {

constexpr std::size_t kDamagedKeysMax = 1 << 16;  // the others are found again later
constexpr std::size_t kValuesAskedAtOnce = 64;
constexpr Duration kHaltRetryPause = std::chrono::milliseconds(50);
constexpr Duration kDamageLogPause = std::chrono::seconds(10);

}  // namespace

void ColdRepair::note_halt(Instant now) {
  if (machine_.halt() != kv::Halt::kBeforeRequest) return halt_.reset();
  const Index entry = machine_.applied_index().next();
  if (!halt_ || halt_->entry != entry) halt_ = Halt{.entry = entry, .since = now, .retry_at = {}};
  halt_->retry_at = now + kHaltRetryPause;
}

bool ColdRepair::is_halted_for_long(Instant now) const {
  return halt_ && now - halt_->since >= 2 * config_.resend_interval;
}

void ColdRepair::step(Instant now) {
  donor_.step();
  if (loaded_ == nullptr) return;
  take_damage(now);
  std::erase_if(halted_peers_, [&](const auto& peer) { return halts_end_[peer.first] <= now; });
  if (is_halted_for_long(now)) escalate_halt(now);
  if (damaged_.empty()) return;
  const bool begins_round = now >= ask_at_;
  if (begins_round) {
    ask_at_ = now + config_.resend_interval;
    asked_.clear();
    forget_repaired();
  }
  if (room_ == Room::kAmple || (begins_round && (room_ == Room::kShort || halt_))) ask_for_more();
}

// The parts of one value have moved by the same distance, so each search begins where the last one
// suggests.
void ColdRepair::forget_repaired() {
  std::uint64_t shift = 0;
  for (auto at = damaged_.begin(); at != damaged_.end();) {
    kv::DamagedValue& value = at->second;
    const std::uint64_t index = value.index;
    value.index = index + shift > UINT64_MAX / 2 ? 0 : index + shift;
    const bool is_damaged = machine_.repairs().describe(value).has_value();
    shift = value.index - index;
    at = is_damaged ? std::next(at) : damaged_.erase(at);
  }
}

bool ColdRepair::may_halt_at(const kv::Call& write) const {
  return !damaged_.empty() && machine_.may_load_any_part(write, [&](std::string_view key) {
    const auto part = damaged_.lower_bound({std::string(key), 0});
    return part != damaged_.end() && part->first.first == key;
  });
}

void ColdRepair::take_damage(Instant now) {
  for (kv::DamagedValue& value : loaded_->take_damage()) {
    if (damaged_.size() >= kDamagedKeysMax && !halt_) break;
    if (!machine_.repairs().describe(value)) {
      log_passing_failure(now, value);
      continue;
    }
    if (damaged_.empty()) ask_at_ = now;
    const DamageId id{value.key, value.part ? std::optional(value.summary.digest) : std::nullopt};
    if (!damaged_.insert_or_assign(id, value).second || now < log_at_) continue;
    log_at_ = now + kDamageLogPause;
    output_.errors.push_back(fmt::format(
        "the value of the key '{}' can't be read ({}). Requests that need it get TRYAGAIN until "
        "another node sends it, or the key is overwritten. Check the disk; see docs/failures.md, "
        "\"Damaged cold values\"",
        kv::printable(value.key, 128), value.reason));
  }
}

// The file is intact, or the key has got another value meanwhile.
void ColdRepair::log_passing_failure(Instant now, const kv::DamagedValue& value) {
  if (now < warn_at_) return;
  warn_at_ = now + kDamageLogPause;
  output_.warnings.push_back(fmt::format("a read of the key '{}' has failed ({})",
                                         kv::printable(value.key, 128), value.reason));
}

void ColdRepair::ask_for_more() {
  if (asked_.size() >= std::min(damaged_.size(), kValuesAskedAtOnce)) return;
  std::uint64_t bytes = 0;
  for (const std::uint64_t weight : asked_ | std::views::values) bytes += weight;
  auto next = damaged_.upper_bound(last_asked_);
  for (; asked_.size() < std::min(damaged_.size(), kValuesAskedAtOnce); ++next) {
    if (next == damaged_.end()) next = damaged_.begin();
    auto& [id, value] = *next;
    if (asked_.contains(id)) continue;
    bytes += value.summary.weight;
    if (bytes > window_bytes_ && !asked_.empty()) return;
    asked_[id] = value.summary.weight;
    last_asked_ = id;
    if (const auto wanted = machine_.repairs().describe(value)) ask_for(*wanted);
  }
}

void ColdRepair::ask_for(const kv::WantedRecord& wanted) {
  const auto& [key, summary, part] = wanted;
  const wire::ValueRequest request{Payload(key), summary.digest, summary.weight, summary.count,
                                   std::to_underlying(kv::Type{summary.type})};
  const wire::PeerMessage message =
      part ? wire::PeerMessage(wire::PartRequest{request, part->before, part->after}) : request;
  for (const raft::Member& member : core_.membership().members) {
    if (member.id != core_.id()) output_.messages.push_back({member.id, message});
  }
}

void ColdRepair::escalate_halt(Instant now) {
  if (!std::exchange(halt_->is_logged, true)) {
    output_.errors.push_back(fmt::format(
        "log entry {} needs a damaged value that no other node has sent, so this node applies no "
        "further entries. {}",
        halt_->entry.value(),
        core_.membership().members.size() > 1
            ? "It waits for a snapshot from another node"
            : "Stop it, and save the other keys with `holdfast backup FILE --data DIR "
              "--skip-damaged`"));
  }
  if (!core_.is_leader() || core_.is_transferring()) return;
  NodeId best;
  const std::map<NodeId, Index> matches = core_.matches();
  for (const auto& [peer, match] : matches) {
    const raft::Member* member = core_.membership().find(peer);
    if (member == nullptr || !member->votes || halted_peers_.contains(peer)) continue;
    if (!best || match > matches.at(best)) best = peer;
  }
  if (best) core_.transfer(now, best);
}

void ColdRepair::receive(NodeId from, const wire::ValueRequest& request,
                         std::optional<kv::WantedRecord::Distances> part) {
  if (core_.membership().contains(from)) donor_.receive(from, request, part);
}

// The copy need not be trusted, because it must match the digest in this node's stub.
void ColdRepair::receive(Instant now, const wire::ValueCopy& copy,
                         std::optional<std::uint64_t> digest) {
  const auto value = damaged_.find({std::string(copy.key.view()), digest});
  if (value == damaged_.end()) return;
  if (!machine_.repairs().repair(value->second, copy.record.view())) return;
  asked_.erase(value->first);
  damaged_.erase(value);
  ++repaired_;
  if (halt_) halt_->retry_at = now;
}

void ColdRepair::receive(Instant now, NodeId from, const wire::Report& report) {
  if (!report.halted_at) return;
  halted_peers_[from] = Index(*report.halted_at);
  halts_end_[from] = now + 4 * wire::kReportInterval;
}

void ColdRepair::add_to(wire::Report& report, Instant now, bool is_complete) const {
  if (is_complete && is_halted_for_long(now)) report.halted_at = halt_->entry.value();
}

Instant ColdRepair::next_deadline() const {
  if (donor_.wants_turn()) return Instant();
  return damaged_.empty() ? Instant::max() : ask_at_;
}

void ColdRepair::describe(TieringStatus& status) const {
  status.damaged_keys = damaged_.size();
  status.repaired_keys = repaired_;
  status.halted_at = halt_ ? halt_->entry : Index();
}

}  // namespace holdfast::replica
