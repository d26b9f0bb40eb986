#include "kv/state/catalog.hpp"

namespace holdfast::kv {

std::string Catalog::encoded() const {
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
  // A shard of 0.4.0 refuses a catalog with a setting that it does not know.
  std::vector<std::string_view> names(ClusterSettings::kNames.begin(),
                                      ClusterSettings::kNames.end());
  if (settings.limits.guards_scripts) std::erase(names, kGuardSetting);
  out.put(static_cast<std::uint32_t>(names.size()));
  for (const std::string_view name : names) {
    out.put_bytes(name);
    out.put_bytes(settings.get(name));
  }
  for (const std::string_view source : libraries) out.put_bytes(source);
  return bytes;
}

std::optional<Catalog> Catalog::decode(std::string_view bytes) {
  Reader in(bytes);
  Catalog catalog{in.u64(),
                  in.u64(),
                  in.u64(),
                  get_groups(in),
                  get_groups(in),
                  SlotMap::decode(in),
                  MovePlan::decode(in)};
  if (!catalog.users.restore(in.bytes())) in.fail();
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const std::string_view name = in.bytes();
    if (!catalog.settings.set(name, in.bytes())) in.fail();
  }
  while (!in.at_end()) catalog.libraries.push_back(in.bytes());
  if (!in.finished() || !catalog.groups.contains(kHomeShard)) return std::nullopt;
  return catalog;
}

}  // namespace holdfast::kv
