#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "node/core/environment.hpp"
#include "node/pops/note_file.hpp"

namespace holdfast::sim {

// The mapped file of a simulated machine. A power failure leaves the contents of its last
// write-back.
class MappedMemory {
 public:
  node::BootMemory map(std::size_t size) {
    cached_.resize(size);
    on_disk_.resize(size);
    return {cached_, boot_};
  }
  // Writes back only the start of each slot. That keeps the simulation fast, and tears long notes
  // as a power failure would.
  void write_back() {
    constexpr std::size_t kSectorBytes = 128;
    for (std::size_t at = 0; at < cached_.size(); at += node::NoteFile::kSlotBytes)
      std::copy_n(&cached_[at], kSectorBytes, &on_disk_[at]);
  }
  void lose_power() {
    cached_ = on_disk_;
    ++boot_;
  }
  void erase() {
    cached_.clear();
    on_disk_.clear();
    ++boot_;
  }
  bool was_ever_lost() const { return boot_ > 1; }

 private:
  std::vector<char> cached_;
  std::vector<char> on_disk_;
  std::uint64_t boot_ = 1;
};

}  // namespace holdfast::sim
