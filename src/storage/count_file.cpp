#include "storage/count_file.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "base/codec.hpp"

namespace holdfast::storage {
namespace {

constexpr std::size_t kCountSlotBytes = 4096;
constexpr std::size_t kCountFileBytes = 2 * kCountSlotBytes;

// The slot at offset zero has even serial numbers, and the other one odd ones.
struct CountSlot {
  std::uint64_t serial = 0;
  Counts counts;
};

std::string encode_count_slot(std::uint64_t serial, const Counts& counts) {
  std::string content;
  Writer fields(content);
  fields.put(serial);
  fields.put(counts.directory);
  fields.put(counts.suspicion);
  fields.put(counts.floor);
  for (const auto& [id, peer] : counts.peers) {
    fields.put(id);
    fields.put(peer.own);
    fields.put(peer.directory);
    fields.put(peer.heard);
  }
  std::string slot;
  Writer out(slot);
  out.put(checksum(content));
  out.put_bytes(content);
  CHECK(slot.size() <= kCountSlotBytes);
  slot.resize(kCountSlotBytes);
  return slot;
}

std::optional<CountSlot> decode_count_slot(std::string_view bytes) {
  Reader in(bytes);
  const std::uint64_t sum = in.u64();
  const std::string_view content = in.bytes();
  if (!in.ok() || sum != checksum(content)) return std::nullopt;
  Reader fields(content);
  CountSlot slot{
      .serial = fields.u64(),
      .counts = {.directory = fields.u64(), .suspicion = fields.u64(), .floor = fields.u64()}};
  while (fields.ok() && !fields.at_end()) {
    const auto id = fields.id<NodeId>();
    slot.counts.peers[id] = {.own = fields.u64(), .directory = fields.u64(), .heard = fields.u64()};
  }
  if (!fields.ok()) return std::nullopt;
  return slot;
}

std::optional<CountSlot> newest_count_slot(std::string_view file) {
  auto even = decode_count_slot(file.substr(0, kCountSlotBytes));
  auto odd = decode_count_slot(file.substr(std::min(file.size(), kCountSlotBytes)));
  return !even || (odd && odd->serial > even->serial) ? odd : even;
}

}  // namespace

std::uint64_t Counts::own_for(NodeId peer) const {
  const auto found = peers.find(peer);
  return found == peers.end() ? floor : found->second.own;
}

std::string count_file_path(const std::string& dir) {
  return dir + "/counts";
}

IoResult<void> write_counts(Disk& disk, const std::string& dir, const Counts& counts) {
  const auto file = disk.open(count_file_path(dir), OpenMode::kWrite);
  if (!file) {
    if (file.error().kind != IoError::Kind::kNotFound) return std::unexpected(file.error());
    const std::string slots = encode_count_slot(0, counts) + encode_count_slot(1, counts);
    return create_durably(disk, count_file_path(dir), slots);
  }
  const auto bytes = (*file)->read(0, kCountFileBytes);
  if (!bytes) return std::unexpected(bytes.error());
  const std::uint64_t serial = newest_count_slot(*bytes).value_or(CountSlot()).serial + 1;
  auto written = (*file)->write_at(serial % 2 * kCountSlotBytes, encode_count_slot(serial, counts));
  return written ? (*file)->sync() : written;
}

Counts read_counts(Disk& disk, const std::string& dir, std::uint64_t directory) {
  const auto file = disk.open(count_file_path(dir), OpenMode::kRead);
  const auto counts = decode_counts(file ? (*file)->read(0, kCountFileBytes).value_or("") : "");
  return counts && counts->directory == directory ? *counts : Counts{.directory = directory};
}

std::optional<Counts> decode_counts(std::string_view file) {
  const auto slot = newest_count_slot(file);
  return slot ? std::optional(slot->counts) : std::nullopt;
}

}  // namespace holdfast::storage
