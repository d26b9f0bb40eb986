#include "kv/shards/routing.hpp"

#include <algorithm>
#include <ranges>

namespace holdfast::kv {
namespace {

// The first byte of an encoded Routing says which fields follow.
constexpr unsigned kHasSource = 1, kHasRefusals = 2, kHasFlushId = 4, kChecksScripts = 8,
                   kHasScripts = 16;

}  // namespace

std::string Routing::encoded() const {
  const unsigned fields = (source ? kHasSource : 0) | (refusals_max ? kHasRefusals : 0) |
                          (flush_id != 0 ? kHasFlushId : 0) |
                          (checks_scripts ? kChecksScripts : 0) |
                          (scripts.empty() ? 0 : kHasScripts);
  std::string bytes;
  if (fields == 0) return bytes;
  Writer out(bytes);
  out.put(static_cast<std::uint8_t>(fields));
  if (source) {
    out.put(source->node);
    out.put(source->epoch);
    out.put(source->seq);
  }
  if (refusals_max) out.put(*refusals_max);
  if (flush_id != 0) out.put(flush_id);
  if (!scripts.empty()) out.put(script_flushes);
  for (const std::string_view script : scripts) out.put_bytes(script);
  return bytes;
}

std::optional<Routing> Routing::decode(std::string_view bytes) {
  Routing routing;
  if (bytes.empty()) return routing;
  Reader in(bytes);
  const unsigned fields = in.u8();
  if ((fields & kHasSource) != 0) routing.source = Source{in.id<NodeId>(), in.u64(), in.u64()};
  if ((fields & kHasRefusals) != 0) routing.refusals_max = in.u64();
  if ((fields & kHasFlushId) != 0) routing.flush_id = in.u64();
  routing.checks_scripts = (fields & kChecksScripts) != 0;
  if ((fields & kHasScripts) != 0) {
    routing.script_flushes = in.u64();
    while (!in.at_end()) routing.scripts.push_back(in.bytes());
  }
  if (!in.finished()) return std::nullopt;
  return routing;
}

Forwarders::Epoch Forwarders::open(NodeId node) {
  Epoch& epoch = epochs_[node];
  ++epoch.number;
  return epoch;
}

std::uint64_t Forwarders::epoch_of(NodeId node) const {
  const auto epoch = epochs_.find(node);
  return epoch == epochs_.end() ? 0 : epoch->second.number;
}

// Invalidates all open epochs by incrementing their numbers. No node has been told the new numbers,
// so a node's forwarded writes are refused until that node opens a new epoch with open().
void Forwarders::close_all() {
  for (Epoch& epoch : epochs_ | std::views::values) ++epoch.number;
}

Refusal Forwarders::check(const Routing& routing) const {
  if (routing.source) {
    const auto epoch = epochs_.find(routing.source->node);
    if (epoch == epochs_.end() || epoch->second.number != routing.source->epoch)
      return {Refusal::Kind::kEpochClosed};
  }
  return refusals_ > routing.refusals_max.value_or(UINT64_MAX) ? Refusal{Refusal::Kind::kOutOfOrder}
                                                               : Refusal();
}

void Forwarders::note_executed(const Routing::Source& source) {
  std::uint64_t& last_seq = epochs_[source.node].last_seq;
  last_seq = std::max(last_seq, source.seq);
}

void Forwarders::encode(Writer& out) const {
  out.put(refusals_);
  out.put(static_cast<std::uint32_t>(epochs_.size()));
  for (const auto& [node, epoch] : epochs_) {
    out.put(node);
    out.put(epoch.number);
    out.put(epoch.last_seq);
  }
}

Forwarders Forwarders::decode(Reader& in) {
  Forwarders forwarders;
  forwarders.refusals_ = in.u64();
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const auto node = in.id<NodeId>();
    forwarders.epochs_[node] = {in.u64(), in.u64()};
  }
  return forwarders;
}

}  // namespace holdfast::kv
