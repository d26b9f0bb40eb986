#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"
#include "client/failure.hpp"

// Parses numbers, sizes, times and words as people type them. Each function throws BadValue for
// invalid input, and adds a warning to `remarks` if the input is ambiguous.
namespace holdfast::tools {

// The message says what is wrong with a value, and gives a valid example. The caller adds where the
// value came from.
struct BadValue : client::Failure {
  explicit BadValue(const std::string& text) : Failure(text, Kind::kUsage) {}
};
using Remarks = std::vector<std::string>;

// Returns the text in quotes for a message, or "this value" if it may contain a secret.
std::string shown(std::string_view text);

// A whole number in decimal.
std::uint64_t read_number(std::string_view text, std::uint64_t min, std::uint64_t max);
// Bytes: "4096", "64mb", "1.5 GiB"; see kv::parse_memory().
std::uint64_t read_size(std::string_view text, Remarks& remarks);

// Says whether read_time() refuses a number without a unit, or reads it as seconds. "0" is always
// accepted.
enum class BareTime : std::uint8_t { kRefused, kSeconds };
// "250ms", "1.5s", "1h30m", "5 minutes".
Duration read_time(std::string_view text, BareTime bare, Remarks& remarks);

// "yes", "true", "on", "1", and their opposites.
bool read_switch(std::string_view text);
// Returns the element of `choices` that `text` names. Ignores case, and accepts common synonyms.
std::string read_choice(std::string_view text, const std::vector<std::string>& choices);

// These format a value so that read_size() or read_time() accepts it, in the largest unit that
// fits.
std::string size_as_text(std::uint64_t bytes);
std::string time_as_text(Duration time);

}  // namespace holdfast::tools
