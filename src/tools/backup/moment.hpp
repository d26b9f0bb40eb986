#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "tools/common/environment.hpp"

namespace holdfast::tools {

// A point in the log: just before entry `index`, or just before the first entry whose time is at
// least `unix_ms`.
struct Moment {
  Index index;  // zero: the moment is a time
  std::uint64_t unix_ms = 0;

  bool is_reached_by(Index entry, std::uint64_t entry_ms) const {
    return index ? entry >= index : entry_ms >= unix_ms;
  }
  std::string to_string() const;
};

// Reads an index or a time as people type it, or throws BadValue:
//
//   1234                      an index
//   2026-03-01T14:05:09.25Z   ISO 8601; a blank may replace the T; without a zone, local time
//   14:05, yesterday 14:05    the last time that the clock showed this
//   10m ago, now
//   @1772373909               Unix time; the @ is optional if the number is far beyond `last_entry`
Moment read_moment(std::string_view text, std::uint64_t now_ms, Index last_entry);
// Like read_moment(), for the value of an option. Tells the user how a time was interpreted.
Moment read_moment_option(Environment& environment, std::string_view option,
                          const std::string& text, Index last_entry);

// Returns the local time with its zone, in a form that read_moment() accepts.
std::string local_time_text(std::uint64_t unix_ms);

}  // namespace holdfast::tools
