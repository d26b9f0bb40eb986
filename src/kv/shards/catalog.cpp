#include "kv/shards/catalog.hpp"

namespace holdfast::kv {
namespace {

// The index definitions are encoded as a pseudo-setting with this name.
constexpr std::string_view kIndexesInCatalog = "|indexes";

}  // namespace

std::string Catalog::encoded(std::uint32_t rules) const {
  std::string bytes;
  Writer out(bytes);
  out.put(version);
  out.put(script_flushes);
  out.put(last_session_id);
  put_groups(groups, out);
  put_groups(removed, out);
  slots.encode(out);
  plan.encode(out);
  out.put_bytes(users.encoded());
  std::vector<std::string_view> names(ClusterSettings::kNames.begin(),
                                      ClusterSettings::kNames.end());
  std::erase_if(names,
                [&](std::string_view name) { return ClusterSettings::is_too_new(name, rules); });
  const bool has_indexes = indexes && has(rules, feature::kIndexes);
  out.put(static_cast<std::uint32_t>(names.size() + (has_indexes ? 1 : 0)));
  if (has_indexes) {
    out.put_bytes(kIndexesInCatalog);
    out.put_bytes(indexes->encoded());
  }
  for (const std::string_view name : names) {
    out.put_bytes(name);
    out.put_bytes(settings.get(name));
  }
  for (const std::string_view source : libraries) out.put_bytes(source);
  return bytes;
}

std::optional<Catalog> Catalog::decode(std::string_view bytes, std::uint32_t rules,
                                       const RequestLimits& present) {
  Reader in(bytes);
  Catalog catalog{in.u64(),
                  in.u64(),
                  in.u64(),
                  get_groups(in),
                  get_groups(in),
                  SlotMap::decode(in),
                  MovePlan::decode(in)};
  if (!catalog.users.restore(in.bytes())) in.fail();
  catalog.settings.limits = present;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const std::string_view name = in.bytes();
    const bool is_valid =
        name == kIndexesInCatalog
            ? catalog.indexes.emplace().restore(in.bytes()) && has(rules, feature::kIndexes)
            : catalog.settings.set(name, in.bytes()) && !ClusterSettings::is_too_new(name, rules);
    if (!is_valid) in.fail();
  }
  while (!in.at_end()) catalog.libraries.push_back(in.bytes());
  if (!in.finished() || !catalog.groups.contains(kHomeShard)) return std::nullopt;
  return catalog;
}

}  // namespace holdfast::kv
