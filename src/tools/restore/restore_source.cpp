#include "tools/restore/restore_source.hpp"

#include "base/integer.hpp"
#include "tools/backup/moment.hpp"

namespace holdfast::tools {
namespace {

// The layout of RestoreSource::number() for an archive:
// - Bit 0 is zero.
// - Bit 1 is set for a restore to the archive's end, and clear for one with --until.
// - The next 20 bits come from the backup id.
// - The next 41 bits come from the cluster id if bit 1 is set, and otherwise hold the --until time.
constexpr std::uint64_t kSourceKindMask = 3;
constexpr std::uint64_t kSourceIsTime = 0;
constexpr std::uint64_t kSourceIsEnd = 2;
constexpr int kSourceChoiceShift = 22;
constexpr std::uint64_t kSourceIdMask = (1 << kSourceChoiceShift) - 1 - kSourceKindMask;
constexpr std::uint64_t kSourceChoices = std::uint64_t{1} << 41;
// The --until time is stored as milliseconds since the start of 2020. Its 41 bits last until 2089.
constexpr std::uint64_t kSourceEpochMs = 1'577'836'800'000;

}  // namespace

RestoreSource::RestoreSource(std::uint64_t backup_id, Choice choice)
    : backup_id_(backup_id), number_(backup_id) {
  const auto tagged = [&](std::uint64_t kind, std::uint64_t chosen) {
    return kind | (backup_id & kSourceIdMask) | chosen << kSourceChoiceShift;
  };
  if (choice.end_of_cluster != 0) {
    number_ = tagged(kSourceIsEnd, choice.end_of_cluster % kSourceChoices);
  } else if (choice.until_ms > kSourceEpochMs &&
             choice.until_ms - kSourceEpochMs < kSourceChoices) {
    number_ = tagged(kSourceIsTime, choice.until_ms - kSourceEpochMs);
  }
}

std::uint64_t RestoreSource::number_in(std::string_view stored) {
  constexpr std::string_view kScheme = "backup://";
  if (!stored.starts_with(kScheme)) return 0;
  return parse_unsigned<std::uint64_t>(stored.substr(kScheme.size())).value_or(0);
}

bool RestoreSource::has_same_data(std::string_view stored) const {
  const std::uint64_t other = number_in(stored);
  if (other == 0 || other % 2 == 1) return other == backup_id_;
  return (other & kSourceIdMask) == (backup_id_ & kSourceIdMask);
}

bool RestoreSource::is_later_end_than(std::string_view stored) const {
  return (number_ & kSourceKindMask) == kSourceIsEnd && !has_same_data(stored) &&
         (number_in(stored) & ~kSourceIdMask) == (number_ & ~kSourceIdMask);
}

std::string RestoreSource::option_to_repeat(std::uint64_t number) {
  if (number == 0 || (number & kSourceKindMask) != kSourceIsTime) return {};
  return " with --until '" + local_time_text(kSourceEpochMs + (number >> kSourceChoiceShift)) + "'";
}

}  // namespace holdfast::tools
