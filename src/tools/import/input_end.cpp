#include "tools/import/input_end.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>

#include "tools/common/environment.hpp"

namespace holdfast::tools::importing {
namespace {

constexpr std::size_t kTailBytes = 64;

// Throws the error for an input that seems corrupt rather than truncated. The record at offset
// `begin` is incomplete, yet later bytes look like commands or a snapshot's end. Those bytes could
// also be part of a truncated value, so the message explains how to import the file anyway.
[[noreturn]] void refuse_false_cut(std::uint64_t begin, std::string_view evidence) {
  throw Failure(fmt::format(
      "the input seems to be damaged, and not cut off: the data at offset {0} has no end, although "
      "{1}. To import only what comes before it, cut the uncompressed file with `head -c {0}`",
      begin, evidence));
}

}  // namespace

void InputEnd::note(std::string_view bytes) {
  note_commands(tail_ + std::string(bytes.substr(0, kTailBytes)), size_ - tail_.size());
  note_commands(bytes, size_);
  size_ += bytes.size();
  tail_ += bytes.substr(bytes.size() - std::min(bytes.size(), kTailBytes));
  tail_.erase(0, tail_.size() - std::min(tail_.size(), kTailBytes));
}

// Records in `commands_` where the last two commands begin, by searching backwards for the pattern
// "*COUNT\r\n$".
void InputEnd::note_commands(std::string_view bytes, std::uint64_t offset) {
  constexpr std::size_t kHeadBytesMax = 14;
  for (std::size_t at = bytes.size(); at > 0 && offset + at > commands_[1];) {
    const auto* star = static_cast<const char*>(::memrchr(bytes.data(), '*', at));
    if (star == nullptr) return;
    at = static_cast<std::size_t>(star - bytes.data());
    const std::string_view head = bytes.substr(at + 1, kHeadBytesMax);
    const std::size_t digits = std::min(head.find_first_not_of("0123456789"), head.size());
    const std::uint64_t found = offset + at + 1;
    if (digits == 0 || !head.substr(digits).starts_with("\r\n$") || found == commands_[0]) continue;
    commands_[1] = std::max(commands_[1], found);
    if (commands_[1] > commands_[0]) std::swap(commands_[0], commands_[1]);
  }
}

// Whether the input ends with a snapshot's trailer: the byte 255 and a checksum.
//
// The parser got stuck at offset `begin`, so a trailer counts if it starts there or later. A
// trailer with an all-zero checksum need only end after `begin`. Zero bytes parse as empty keys, so
// the parser may have consumed a part of that trailer.
bool InputEnd::has_end_of_snapshot(std::uint64_t begin) const {
  constexpr std::size_t kEndBytes = 9;
  const std::size_t hex_digits = tail_.size() - (tail_.find_last_not_of("0123456789abcdef") + 1);
  const std::size_t back = kEndBytes + (hex_digits >= kSnapshotMarkBytes ? kSnapshotMarkBytes : 0);
  if (tail_.size() < back) return false;
  const std::string end = tail_.substr(tail_.size() - back, kEndBytes);
  const auto is_filled_with = [&](char c) { return end.find_first_not_of(c, 1) == end.npos; };
  if (end[0] != '\xff' || is_filled_with('\xff')) return false;
  return size_ - back >= begin || (is_filled_with('\0') && size_ > begin);
}

void InputEnd::require_cut_snapshot(std::uint64_t begin) const {
  if (commands_[0] > begin) refuse_false_cut(begin, "commands follow");
  if (has_end_of_snapshot(begin)) refuse_false_cut(begin, "the file ends as a snapshot does");
}

void InputEnd::require_cut_command(std::uint64_t begin) const {
  if (commands_[1] > begin) refuse_false_cut(begin, "further commands follow");
}

}  // namespace holdfast::tools::importing
