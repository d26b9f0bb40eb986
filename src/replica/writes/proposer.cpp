#include "replica/writes/proposer.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/check.hpp"
#include "base/overload.hpp"
#include "base/version.hpp"
#include "kv/request/transaction.hpp"
#include "replica/writes/restored_cluster.hpp"

namespace holdfast::replica {

namespace {

// A nearby majority acknowledges an entry in less time than this. The delay is short compared with
// the round trip to a majority that is far away.
constexpr Duration kGatheringTime = std::chrono::milliseconds(1);
constexpr Duration kExpiryPause = std::chrono::milliseconds(40);

}  // namespace

Proposer::Proposer(const Config& config, const DiskSpace& disk, const kv::StateMachine& machine,
                   raft::Core& core, ClusterClock& clock, WriteQueue& writes, Evictor& evictor)
    : config_(config),
      disk_(disk),
      machine_(machine),
      core_(core),
      clock_(clock),
      writes_(writes),
      evictor_(evictor) {}

void Proposer::notice_leader() {
  term_ = core_.term();
  clock_offset_ms_.reset();
  if (!core_.is_leader()) return;
  last_proposed_ = Index();
  rules_proposed_at_ = Index();
  entry_times_.clear();
  evictor_.forget_proposals();
}

void Proposer::receive(NodeId from, const wire::Forward& forward, std::vector<std::string>& trace) {
  if (!core_.is_leader() || core_.is_transferring() || forward.term != core_.term()) return;
  // While writes are held back, the windows of all followers must fit. Otherwise each would lose a
  // batch, and send its whole window again and again.
  const std::size_t windows = holds_writes_ ? core_.membership().members.size() : 1;
  const bool is_busy = core_.is_disk_behind() || forwarded_bytes_ > windows * config_.window_bytes;
  if (is_busy || !disk_.can_write()) return;
  // Writes of non-member peers are not accepted. The core answers what such a peer may ask.
  if (!core_.membership().contains(from)) {
    trace.push_back("dropped writes forwarded by node " + std::to_string(from.value()) +
                    ", which is not a member");
    return;
  }
  Reader reader(forward.batch.view());
  const auto batch = kv::get_batch(reader);
  const auto source = [](const kv::Batch& b) {
    return std::visit(Overload{[](const kv::RaiseRules&) { return NodeId(); },
                               [](const kv::Evict&) { return NodeId(); },
                               [](const kv::Renumber&) { return NodeId(); },
                               [](const kv::SetClockOffset&) { return NodeId(); },
                               [](const auto& sent) { return sent.source; }},
                      b);
  };
  if (!batch || !reader.finished() || source(*batch) != from) {
    trace.push_back("dropped malformed writes forwarded by node " + std::to_string(from.value()));
    return;
  }
  forwarded_bytes_ += forward.batch.size();
  forwarded_.push_back(forward.batch);
}

void Proposer::step(Instant now) {
  if (core_.is_leader()) {
    if (is_gathering(now)) return;
    if (!core_.is_transferring() && !core_.is_disk_behind()) {
      maybe_renumber(now);
      propose_clock_offset(now);
      propose_victims(now);
      return propose_writes(now);
    }
  }
  forwarded_.clear();
  forwarded_bytes_ = 0;
}

// True if the next entry should wait for more writes. If it were proposed while the disk still
// writes the previous entry, it would only wait for the disk. And as soon as the previous entry is
// committed, its clients get their replies and send their next writes, which can then share the
// next entry.
bool Proposer::is_gathering(Instant now) const {
  constexpr std::size_t kFewBytes = 64 << 10;
  const bool is_on_disk = last_proposed_ <= core_.durable_index() && now >= gather_until_;
  const bool is_under_way = last_proposed_ > core_.commit_index() && !is_on_disk;
  return is_under_way && !core_.is_transferring() && waiting_bytes() < kFewBytes;
}

Instant Proposer::next_deadline(Instant now) {
  if (clock_offset_ms_ && may_propose() && !is_gathering(now)) return now;
  return std::min({expiry_deadline(now), gathering_deadline(now), eviction_deadline(now)});
}

bool Proposer::may_propose() const {
  const bool leads = core_.is_leader() && term_ == core_.term();
  return leads && !core_.is_transferring() && !core_.is_disk_behind() && disk_.can_write();
}

// A leader that still applies the entries of earlier ones may see data that is gone already.
bool Proposer::may_evict() const {
  return core_.log().term_at(machine_.applied_index()) == core_.term();
}

Instant Proposer::eviction_deadline(Instant now) {
  if (!may_propose()) return Instant::max();
  const bool is_due =
      (evictor_.is_due() && may_evict()) || (holds_writes_ && evictor_.write_room() > 0);
  return is_due && !is_gathering(now) ? now : Instant::max();
}

// When the gathered writes must be proposed even if no majority has the previous entry yet.
Instant Proposer::gathering_deadline(Instant now) const {
  const bool waits = core_.is_leader() && !core_.is_disk_behind() && waiting_bytes() > 0;
  return waits && now < gather_until_ ? gather_until_ : Instant::max();
}

// When the leader must propose an entry so that keys expire; `Instant::max()` if never. An entry
// that is not applied yet may already remove those keys.
Instant Proposer::expiry_deadline(Instant now) {
  const auto next = machine_.next_expiry_ms();
  if (!next || !may_propose() || last_proposed_ > machine_.applied_index()) return Instant::max();
  const std::uint64_t time = cluster_time_ms(now);
  constexpr std::uint64_t kLongest = 24ULL * 60 * 60 * 1000;
  const Instant due =
      now + std::chrono::milliseconds(std::min(std::max(*next, time) - time, kLongest));
  const bool has_backlog = *next <= machine_.cluster_time_ms();
  if (has_backlog) return due;
  return std::max(due, proposed_at_ + kExpiryPause);
}

std::string Proposer::entry_header(Instant now) {
  std::string header;
  Writer writer(header);
  kv::put_entry_header({cluster_time_ms(now), clock_.take_leaderless_ms()}, writer);
  return header;
}

// Each leader of a restored cluster begins with this batch, until one of them has committed it.
// These entries leave the time as it is, so that no key expires while the feeds still have their
// old numbers.
void Proposer::maybe_renumber(Instant now) {
  const std::uint64_t cluster = core_.membership().cluster;
  if (last_proposed_ || !is_restored_cluster(cluster) || machine_.renumbered_cluster() == cluster) {
    return;
  }
  const std::uint64_t unix_ms = clock_.read_unix_ms(now, machine_.cluster_time_ms());
  for (const kv::Batch& batch :
       {kv::Batch(kv::RaiseRules{kOldestServedRules}), kv::Batch(kv::Renumber{cluster, unix_ms})}) {
    std::string payload;
    Writer writer(payload);
    kv::put_entry_header({.cluster_ms = machine_.cluster_time_ms()}, writer);
    kv::put_batch(batch, writer);
    propose(now, Payload(std::move(payload)));
  }
  rules_proposed_at_ = last_proposed_;
}

void Proposer::propose_clock_offset(Instant now) {
  if (!clock_offset_ms_ || !disk_.can_write()) return;
  std::string payload = entry_header(now);
  Writer writer(payload);
  kv::put_batch(kv::SetClockOffset{*std::exchange(clock_offset_ms_, {})}, writer);
  propose(now, Payload(std::move(payload)));
}

// The victims come before the writes of this step, which might change them.
void Proposer::propose_victims(Instant now) {
  if (!disk_.can_write() || !may_evict()) return;
  const std::string batch = evictor_.next_batch(Index(core_.log().last_index().value() + 1));
  if (!batch.empty()) propose(now, Payload(entry_header(now) + batch));
}

// Everything becomes one entry if it fits into Config::batch_bytes_max. Each batch of this node
// begins an entry, because next_batch() has filled the one before; forwarded batches are appended
// to the last entry while there is room. A long write of this node may get an entry of its own.
void Proposer::propose_writes(Instant now) {
  std::string payload;
  const auto begin = [&](std::string batches) {
    if (!payload.empty()) propose(now, Payload(std::move(payload)));
    payload = std::move(batches);
    payload.replace(0, kv::kEntryHeaderBytes, entry_header(now));
  };
  // Writes that need the new rules may follow at once.
  const bool raises_rules = must_raise_rules();
  if (raises_rules) {
    begin({});
    Writer writer(payload);
    kv::put_batch(kv::RaiseRules{known_rules_}, writer);
  }
  // Both kinds of writes get the whole room, so that neither can starve the other.
  const std::size_t room = evictor_.write_room();
  std::size_t own_bytes = 0, taken_bytes = 0;
  while (own_bytes < room) {
    if (writes_.is_next_shareable()) {
      if (!payload.empty()) propose(now, Payload(std::exchange(payload, {})));
      Payload entry = writes_.next_entry(now, entry_header(now));
      own_bytes += entry.size();
      propose(now, std::move(entry));
      continue;
    }
    std::string own = writes_.next_batch(now, kv::kEntryHeaderBytes);
    if (own.empty()) break;
    own_bytes += own.size();
    begin(std::move(own));
  }
  auto taken = forwarded_.begin();
  for (; taken != forwarded_.end() && taken_bytes < room; ++taken) {
    const Payload& batch = *taken;
    taken_bytes += batch.size();
    if (payload.size() + batch.size() > config_.batch_bytes_max || payload.empty()) begin({});
    payload += batch.view();
  }
  if (payload.empty() && expiry_deadline(now) <= now) begin({});
  if (!payload.empty()) propose(now, Payload(std::move(payload)));
  if (raises_rules) rules_proposed_at_ = last_proposed_;
  if (own_bytes + taken_bytes > 0)
    evictor_.proposed_writes(last_proposed_, own_bytes + taken_bytes);
  forwarded_.erase(forwarded_.begin(), taken);
  forwarded_bytes_ -= taken_bytes;
  holds_writes_ = own_bytes >= room || !forwarded_.empty();
}

bool Proposer::must_raise_rules() const {
  const bool is_proposed = rules_proposed_at_ > machine_.applied_index();
  return kv::are_newer(known_rules_, machine_.rules()) && !is_proposed && disk_.can_write();
}

void Proposer::propose(Instant now, Payload payload) {
  // The entry's cluster time is valid only after the replica has noticed this term.
  CHECK(term_ == core_.term());
  is_awaited_ = !forwarded_.empty();
  const auto index = core_.propose(std::move(payload), is_awaited_ || peers_listen_);
  CHECK(index.has_value());
  last_proposed_ = *index;
  proposed_at_ = now;
  gather_until_ = now + kGatheringTime;
  entry_times_.proposed(*index);
}

}  // namespace holdfast::replica
