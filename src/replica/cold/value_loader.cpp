#include "replica/cold/value_loader.hpp"

namespace holdfast::replica {

bool ValueLoader::needs_cold_values(const kv::Call& call) const {
  bool needs = false;
  machine_.for_each_cold_value(call, 0, [&](const kv::Entry& /*entry*/) { needs = true; });
  return needs;
}

bool ValueLoader::lacks_values(const kv::Call& call) const {
  if (!is_needed()) return false;
  bool lacks = false;
  machine_.for_each_cold_value(call, limits_.request_bytes_max, [&](const kv::Entry& entry) {
    const kv::ColdPlace& place = entry.cold().place;
    lacks = lacks || !place.file()->loaded_values().has_copy(place);
  });
  return lacks;
}

kv::ValueHold ValueLoader::fetch(const kv::Call& call) {
  kv::ValueHold hold(&held_bytes_);
  machine_.for_each_cold_value(call, limits_.request_bytes_max,
                               [&](const kv::Entry& entry) { hold.add(entry.cold(), is_urgent_); });
  return hold;
}

kv::ValueHold ValueLoader::fetch_ahead(const kv::Call& call) {
  kv::ValueHold hold(&held_bytes_);
  machine_.for_each_cold_value(call, limits_.request_bytes_max, [&](const kv::Entry& entry) {
    if (held_bytes_ + kv::ValueHold::bytes_of(entry.cold()) <= limits_.ahead_bytes)
      hold.add(entry.cold(), is_urgent_);
  });
  return hold;
}

}  // namespace holdfast::replica
