#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::tools::importing {

// Distinguishes a truncated input from a corrupt one. A reader hits EOF in both cases, because a
// corrupt length field can point beyond the end. The input counts as corrupt if the unfinished item
// seems to contain further commands or the end of a snapshot.
class InputEnd {
 public:
  // Call this with all bytes of the input, in order.
  void note(std::string_view bytes);

  // Call these if the input has ended within the key or command that starts at offset `begin`. They
  // throw Failure if that looks like corruption rather than truncation.
  void require_cut_snapshot(std::uint64_t begin) const;
  void require_cut_command(std::uint64_t begin) const;

 private:
  void note_commands(std::string_view bytes, std::uint64_t offset);
  bool has_end_of_snapshot(std::uint64_t begin) const;

  std::uint64_t size_ = 0;
  std::string tail_;  // the last few bytes
  // Holds the start offsets of the last command and of the command before it. Each offset points
  // just after the '*', and is zero if there is no such command.
  std::array<std::uint64_t, 2> commands_{};
};

// The output of `redis-cli --rdb -` ends with a random mark of this many characters.
inline constexpr std::size_t kSnapshotMarkBytes = 40;

}  // namespace holdfast::tools::importing
