#include "kv/store/tiering.hpp"

#include "base/codec.hpp"
#include "base/prefixes.hpp"

namespace holdfast::kv {

bool ColdRule::is_indexed(const Entry& entry) const {
  if (entry.type() != Type::kHash && entry.type() != Type::kJson) return false;
  bool is_covered = false;
  for_each_prefix_of(entry.key(), indexed_prefixes, [&](const auto& /*prefix*/) {
    is_covered = true;
    return false;
  });
  return is_covered;
}

std::uint64_t Tiering::disk_bytes_max() const {
  std::uint64_t smallest = 0;
  for (const auto& [id, room] : members) {
    if (!room || room->disk_bytes == 0) continue;
    if (smallest == 0 || room->disk_bytes < smallest) smallest = room->disk_bytes;
  }
  return smallest;
}

std::optional<NodeId> Tiering::find_member_without(std::uint64_t footprint) const {
  for (const auto& [id, room] : members) {
    if (!room || (room->memory_bytes != 0 && room->memory_bytes < footprint)) return id;
  }
  return std::nullopt;
}

// The format is described in snapshot_chunk.hpp.
std::string Tiering::encoded() const {
  std::string bytes;
  if (!is_on) return bytes;
  Writer out(bytes);
  out.put(static_cast<std::uint32_t>(members.size()));
  for (const auto& [id, room] : members) {
    out.put(id);
    out.put(static_cast<std::uint8_t>(room.has_value()));
    out.put(room.value_or(MemberRoom()).memory_bytes);
    out.put(room.value_or(MemberRoom()).disk_bytes);
  }
  return bytes;
}

bool Tiering::restore(std::string_view encoded) {
  *this = {.is_on = !encoded.empty()};
  Reader in(encoded);
  for (std::uint32_t left = is_on ? in.u32() : 0; left > 0 && in.ok(); --left) {
    std::optional<MemberRoom>& member = members[in.id<NodeId>()];
    const bool is_known = in.u8() != 0;
    const MemberRoom room{in.u64(), in.u64()};
    if (is_known) member = room;
  }
  return in.finished();
}

}  // namespace holdfast::kv
