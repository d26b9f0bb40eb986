#include "health/shard_health.hpp"

#include <algorithm>

#include "base/codec.hpp"
#include "health/checks.hpp"

namespace holdfast::health {

namespace {

// Returns `name` with static lifetime, because Problem::check is only a string_view. An unknown
// name, sent by a node of a later release, becomes "other".
std::string_view lasting_check_name(std::string_view name) {
  const auto* const known = std::ranges::find(kCheckNames, name);
  return known == kCheckNames.end() ? std::string_view("other") : *known;
}

}  // namespace

std::string encode(const ShardHealth& shard) {
  std::string bytes;
  Writer out(bytes);
  out.put(shard.shard);
  out.put(shard.cluster);
  out.put(static_cast<std::uint8_t>(shard.serves));
  out.put(static_cast<std::uint8_t>(shard.spare_voters));
  out.put_bytes(shard.summary);
  out.put_bytes(shard.build);
  out.put(static_cast<std::uint32_t>(shard.problems.size()));
  for (const Problem& problem : shard.problems) {
    out.put_bytes(problem.check);
    out.put(static_cast<std::uint8_t>(problem.severity == Problem::Severity::kCritical));
    out.put(problem.node);
    out.put_bytes(problem.text);
    out.put_bytes(problem.advice);
  }
  out.put(static_cast<std::uint32_t>(shard.settings.size()));
  for (const auto& [name, value] : shard.settings) {
    out.put_bytes(name);
    out.put_bytes(value);
  }
  out.put(static_cast<std::uint32_t>(shard.nodes.size()));
  for (const ShardHealth::Node& node : shard.nodes) {
    out.put(node.id);
    out.put_bytes(node.address);
    out.put_bytes(node.shard_address);
    out.put(static_cast<std::uint8_t>(node.is_up));
    out.put(node.machine_id);
    out.put(node.machine_bytes);
    out.put(node.limit_bytes);
  }
  out.put(shard.keys);
  out.put(shard.data_bytes);
  return bytes;
}

std::optional<ShardHealth> decode_shard_health(std::string_view bytes) {
  Reader in(bytes);
  const auto text = [&in] { return std::string(in.bytes()); };
  ShardHealth shard{.shard = in.u64(),
                    .cluster = in.u64(),
                    .serves = in.u8() != 0,
                    .spare_voters = in.u8(),
                    .summary = text(),
                    .build = text()};
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    shard.problems.push_back(
        {lasting_check_name(in.bytes()),
         in.u8() != 0 ? Problem::Severity::kCritical : Problem::Severity::kWarning, in.id<NodeId>(),
         text(), text()});
  }
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const std::string name = text();
    shard.settings[name] = text();
  }
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    shard.nodes.push_back(
        {in.id<NodeId>(), text(), text(), in.u8() != 0, in.u64(), in.u64(), in.u64()});
  }
  shard.keys = in.u64();
  shard.data_bytes = in.u64();
  return in.ok() ? std::optional(std::move(shard)) : std::nullopt;
}

}  // namespace holdfast::health
