#include "node/shards/shard_report.hpp"

namespace holdfast::node {

// This flag says that the report has a clock offset.
constexpr std::uint8_t kReportHasOffset = 2;

std::string ShardReport::encoded() const {
  std::string bytes;
  Writer out(bytes);
  out.put(number);
  out.put(standing.term);
  out.put(std::uint8_t{standing.leads});
  out.put(standing.leader);
  out.put(std::uint8_t{standing.is_cut_off});
  out.put(standing.catalog_version);
  out.put(standing.script_flushes);
  out.put(standing.loaded_scripts);
  slots.encode(out);
  out.put_raw(group.encoded());
  out.put(std::uint64_t{0});  // unused; 0.7.0 expects it
  out.put(keys);
  out.put(memory_bytes);
  out.put(applied);
  out.put(unix_ms);
  moves.encode(out);
  out.put(process);
  out.put(static_cast<std::uint32_t>(learners.size()));
  for (const kv::ShardNode& node : learners) {
    out.put(node.id);
    out.put_bytes(node.client_address);
    out.put_bytes(node.shard_address);
  }
  out.put(static_cast<std::uint32_t>(unready.size()));
  for (const NodeId node : unready) out.put(node);
  out.put(standing.rules);
  out.put(clock_offset_ms != 0 ? kReportHasOffset : std::uint8_t{0});
  moves.encode_details(out);
  out.put(std::uint8_t{standing.is_ready});
  out.put(std::uint8_t{standing.is_asking});
  out.put(static_cast<std::uint8_t>(standing.stop));
  out.put(standing.generation);
  mark.encode(out);
  out.put_bytes(testimony.encoded());
  out.put(settings);
  out.put_bytes(health);
  out.put(standing.rules_known);
  if (clock_offset_ms != 0) out.put(clock_offset_ms);
  if (moves.tiered) moves.tiered->encode(out);
  return bytes;
}

std::optional<ShardReport> ShardReport::decode(std::string_view bytes) {
  Reader in(bytes);
  ShardReport report{.number = in.u64(),
                     .standing = {in.id<Term>(), in.u8() != 0, in.id<NodeId>(), in.u8() != 0,
                                  in.u64(), in.u64(), in.u64()},
                     .slots = kv::SlotMap::decode(in),
                     .group = kv::ShardGroup::decode(in)};
  in.u64();
  report.keys = in.u64();
  report.memory_bytes = in.u64();
  report.applied = in.id<Index>();
  report.unix_ms = in.u64();
  report.moves = kv::MoveStatus::decode(in);
  report.process = in.u64();
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    report.learners.push_back(
        {in.id<NodeId>(), "", std::string(in.bytes()), std::string(in.bytes())});
  }
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left)
    report.unready.insert(in.id<NodeId>());
  report.standing.rules = in.u32();
  const bool has_offset = in.u8() == kReportHasOffset;
  report.moves.decode_details(in);
  report.standing.is_ready = in.u8() != 0;
  report.standing.is_asking = in.u8() != 0;
  report.standing.stop = kv::decode_stop_reason(in);
  report.standing.generation = in.u64();
  report.mark = kv::CommitMark::decode(in);
  report.testimony = Testimony::decode(in.bytes());
  report.settings = in.u64();
  report.health = in.bytes();
  report.standing.rules_known = in.u32();
  if (has_offset) report.clock_offset_ms = in.u64();
  if (!in.at_end()) report.moves.tiered = kv::TieredStatus::decode(in);
  return in.ok() ? std::optional(std::move(report)) : std::nullopt;
}

}  // namespace holdfast::node
