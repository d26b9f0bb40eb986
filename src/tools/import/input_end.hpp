#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::tools::importing {

// Tells a cut from damage. A reader also runs into the end of a whole file if a length in it is too
// large, but then the bytes that it has swallowed contain later commands, or the end of a snapshot.
class InputEnd {
 public:
  // Takes all bytes of the input in their order.
  void note(std::string_view bytes);

  // The input has ended within the key or the command that begins at the offset `begin`. These
  // throw Failure unless that looks like a cut.
  void require_cut_snapshot(std::uint64_t begin) const;
  void require_cut_command(std::uint64_t begin) const;

 private:
  void note_commands(std::string_view bytes, std::uint64_t offset);
  bool has_end_of_snapshot(std::uint64_t begin) const;

  std::uint64_t size_ = 0;
  std::string tail_;  // the last few bytes
  // The offsets after the '*' of the last two commands, the later one first. Zero: there is none.
  std::array<std::uint64_t, 2> commands_{};
};

// The output of `redis-cli --rdb -` ends with a random mark of this many characters.
inline constexpr std::size_t kSnapshotMarkBytes = 40;

}  // namespace holdfast::tools::importing
