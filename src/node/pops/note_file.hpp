#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>

#include "kv/core/pops.hpp"
#include "node/core/environment.hpp"

namespace holdfast::node {

// Keeps the last PopNote of each of this node's last eight processes that have popped.
//
// The memory is never synced. It outlives a crash of the process, but after a power failure it may
// have any older contents. So a note counts only in the boot in which it was written, unless its
// process has marked it as the last one.
//
// Each process has a pair of slots, and overwrites the older one, so a crash in the middle of a
// write leaves the note before. A slot has a u64 checksum of the bytes that follow it, and these
// contain: u64 generation, u64 boot (zero in a last note), u64 process, and the PopNote.
class NoteFile {
 public:
  static constexpr std::size_t kSlotBytes = 16 << 10;
  static constexpr std::size_t kBytes = 16 * kSlotBytes;
  static constexpr std::size_t kRunsMax = 1000;

  // Without memory, nothing is kept. REQUIRES: `memory.bytes` is empty, or has kBytes bytes.
  NoteFile(BootMemory memory, std::uint64_t process);

  // Returns null if no valid note of this earlier process was found.
  const kv::PopNote* find(std::uint64_t process) const;
  void keep(const kv::PopNote& note) { write(note, memory_.boot); }
  // REQUIRES: no further reply will be sent.
  void keep_last(const kv::PopNote& note) { write(note, 0); }

  // Returns the note with at most kRunsMax runs. The pops in the omitted ones count as sent.
  static kv::PopNote shortened(kv::PopNote note);

 private:
  std::span<char> slot(std::size_t number) const {
    return memory_.bytes.subspan(number * kSlotBytes, kSlotBytes);
  }
  void write(const kv::PopNote& note, std::uint64_t boot);

  BootMemory memory_;
  std::uint64_t process_;
  std::map<std::uint64_t, kv::PopNote> earlier_;  // by process
  std::size_t own_pair_ = 0;
  std::uint64_t generation_ = 0;  // counts the writes of all processes
  std::string buffer_;
};

}  // namespace holdfast::node
