#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "replica/worker/cold_inbox.hpp"
#include "replica/worker/cold_upkeep.hpp"
#include "sim/disk.hpp"
#include "storage/cold/cold_format.hpp"

// Interrupts the writing of cold files at each of its steps, and damages such files.

namespace holdfast::replica {

class ColdDisk {
 public:
  ColdDisk() { CHECK(disk.make_dir(kData) && disk.sync_dir("/") && start()); }

  bool start() {
    folder.emplace(disk, kData, ColdFolder::Options{.file_bytes = 2000, .seed = ++starts_});
    return folder->load().has_value();
  }
  bool start_after_power_cut(std::uint64_t seed) {
    Prng prng(seed);
    using enum sim::VirtualDisk::Unsynced;
    disk.power_on(seed % 2 == 0 ? kLost : kRandom, prng);
    return start();
  }
  std::optional<kv::ColdPlace> append(std::string_view value) {
    const auto places = folder->append(std::span(&value, 1));
    return places ? std::optional(places->front()) : std::nullopt;
  }
  bool has(const kv::ColdPlace& place, const std::string& value) {
    return folder->file(place.file()->id())->read(place.offset(), place.length()) == value;
  }

  static constexpr const char* kData = "/node";
  sim::VirtualDisk disk;
  std::optional<ColdFolder> folder;

 private:
  std::uint64_t starts_ = 0;
};

// Whether each value whose append() has succeeded survives a power cut. In each run, another disk
// operation fails, either by itself or because the power fails there.
inline bool appended_values_survive() {
  for (std::uint64_t run = 0; run < 160; ++run) {
    ColdDisk cold;
    if (run % 4 < 2) cold.disk.power_off_at(1 + run / 4);
    if (run % 4 >= 2) cold.disk.fail_operation(1 + run / 4, storage::IoError::Kind::kIo);
    std::vector<std::pair<kv::ColdPlace, std::string>> written;
    for (char letter = 'a'; letter <= 'h'; ++letter) {
      const std::string value(900, letter);
      if (const auto place = cold.append(value)) written.emplace_back(*place, value);
    }
    if (!cold.start_after_power_cut(run)) return false;
    for (const auto& [place, value] : written) {
      if (!cold.has(place, value)) return false;
    }
  }
  return true;
}

// Whether a file that a follower counts as received survives a power cut. The follower is killed at
// a certain operation, and after its restart asks for the file again if it lacks it.
inline bool received_files_survive() {
  const std::string value(3000, 'v');
  ColdDisk leader;
  const kv::ColdPlace place = leader.append(value).value();
  const std::uint64_t id = place.file()->id();
  const Payload bytes(leader.disk.contents(leader.folder->path_of(id)));
  const std::vector<kv::ListedFile> listed{{id, bytes.size()}};
  for (std::uint64_t run = 0; run < 40; ++run) {
    ColdDisk follower;
    follower.disk.power_off_at(1 + run / 2);
    ColdInbox(follower.disk).receive(*follower.folder, {listed[0], 0, bytes});
    follower.disk.kill_process();
    follower.disk.clear_faults();
    if (!follower.start()) return false;
    ColdInbox inbox(follower.disk);
    const bool is_missing = !inbox.expect(*follower.folder, listed).empty();
    if (is_missing && inbox.receive(*follower.folder, {listed[0], 0, bytes}).failure) return false;
    if (!follower.start_after_power_cut(run) || !follower.has(place, value)) return false;
  }
  return true;
}

// Whether the scan finds any flipped bit of a file, and a read finds any in its record.
inline bool flipped_bits_are_found() {
  const std::string value = "twenty bytes of text";
  const std::size_t bytes = storage::kColdHeaderBytes + storage::kColdRecordHeadBytes + 20;
  for (std::size_t bit = 0; bit < 8 * bytes; ++bit) {
    ColdDisk cold;
    const kv::ColdPlace place = cold.append(value).value();
    const auto passes_scan = [&] {
      ColdUpkeep().run(*cold.folder, {.scanned_bytes = 1000}, {});
      return !place.file()->is_suspect();
    };
    if (!passes_scan()) return false;
    cold.disk.flip_bit(cold.folder->path_of(place.file()->id()), bit);
    const auto read = place.file()->read(place.offset(), place.length());
    const bool is_right = bit < 8 * storage::kColdHeaderBytes ? read == value : !read;
    if (!is_right || passes_scan()) return false;
  }
  return true;
}

}  // namespace holdfast::replica
