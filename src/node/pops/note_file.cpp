#include "node/pops/note_file.hpp"

#include <algorithm>
#include <utility>

#include "base/checksum.hpp"

namespace holdfast::node {
namespace {

constexpr std::size_t kSlotHeadBytes = sizeof(std::uint64_t) + sizeof(std::uint32_t);

struct StoredNote {
  std::uint64_t generation = 0;
  std::uint64_t boot = 0;
  std::uint64_t process = 0;
  kv::PopNote note = {};
};

// Returns the generation zero if the slot is unused or incomplete.
StoredNote read_slot(std::span<const char> slot) {
  Reader head({slot.data(), slot.size()});
  const std::uint64_t sum = head.u64();
  const std::string_view bytes = head.bytes();
  Reader in(bytes);
  StoredNote stored{in.u64(), in.u64(), in.u64(), kv::PopNote::decode(in)};
  return in.finished() && checksum(bytes) == sum ? std::move(stored) : StoredNote();
}

}  // namespace

NoteFile::NoteFile(BootMemory memory, std::uint64_t process) : memory_(memory), process_(process) {
  std::uint64_t oldest = UINT64_MAX;
  for (std::size_t pair = 0; 2 * pair * kSlotBytes < memory_.bytes.size(); ++pair) {
    const StoredNote last = std::ranges::max(
        read_slot(slot(2 * pair)), read_slot(slot(2 * pair + 1)), {}, &StoredNote::generation);
    if (last.generation != 0 && (last.boot == 0 || last.boot == memory_.boot))
      earlier_[last.process] = last.note;
    generation_ = std::max(generation_, last.generation);
    if (last.generation >= oldest) continue;
    oldest = last.generation;
    own_pair_ = pair;
  }
}

const kv::PopNote* NoteFile::find(std::uint64_t process) const {
  const auto found = earlier_.find(process);
  return found == earlier_.end() ? nullptr : &found->second;
}

kv::PopNote NoteFile::shortened(kv::PopNote note) {
  const auto runs = note.unsent.runs();
  if (runs.size() > kRunsMax)
    note.unsent.remove({runs[kRunsMax - 1].first, runs[runs.size() - 2].last});
  return note;
}

void NoteFile::write(const kv::PopNote& note, std::uint64_t boot) {
  if (memory_.bytes.empty()) return;
  if (note.unsent.runs().size() > kRunsMax) return write(shortened(note), boot);
  buffer_.assign(kSlotHeadBytes, '\0');
  Writer out(buffer_);
  out.put(++generation_);
  out.put(boot);
  out.put(process_);
  note.encode(out);
  const std::string_view bytes = std::string_view(buffer_).substr(kSlotHeadBytes);
  out.patch(0, checksum(bytes));
  out.patch(sizeof(std::uint64_t), static_cast<std::uint32_t>(bytes.size()));
  std::ranges::copy(buffer_, slot(2 * own_pair_ + generation_ % 2).begin());
}

}  // namespace holdfast::node
