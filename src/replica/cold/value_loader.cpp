#include "replica/cold/value_loader.hpp"

namespace holdfast::replica {

bool ValueLoader::needs_cold_values(const kv::Call& call) const {
  bool needs = false;
  machine_.for_each_cold_record(call, 0, [&](const kv::NeededRecord& /*record*/) { needs = true; });
  return needs;
}

bool ValueLoader::lacks_values(const kv::Call& call) const {
  if (!is_needed()) return false;
  bool lacks = false;
  machine_.for_each_cold_record(call, limits_.request_bytes_max,
                                [&](const kv::NeededRecord& record) {
                                  const kv::ColdPlace& place = record.value().place;
                                  lacks = lacks || !place.file()->loaded_values().has_copy(place);
                                });
  return lacks;
}

kv::ValueHold ValueLoader::fetch(const kv::Call& call) {
  kv::ValueHold hold(&held_bytes_);
  machine_.for_each_cold_record(
      call, limits_.request_bytes_max,
      [&](const kv::NeededRecord& record) { hold.add(record.value(), is_urgent_); });
  return hold;
}

kv::ValueHold ValueLoader::fetch_ahead(const kv::Call& call) {
  kv::ValueHold hold(&held_bytes_);
  machine_.for_each_cold_record(
      call, limits_.request_bytes_max, [&](const kv::NeededRecord& record) {
        if (held_bytes_ + kv::ValueHold::bytes_of(record.value()) <= limits_.ahead_bytes)
          hold.add(record.value(), is_urgent_);
      });
  return hold;
}

}  // namespace holdfast::replica
