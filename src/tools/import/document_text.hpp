#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// Inspects a JSON document's original text, because Holdfast's parser would round its numbers.
namespace holdfast::tools::importing {

// These three take a value in the RDB format, or a DUMP payload. text_of_document() returns nullopt
// if the value is corrupt or is not a JSON document.
bool is_document(std::string_view value);
bool is_cbor_document(std::string_view value);
std::optional<std::string> text_of_document(std::string_view value);

// A number that Holdfast would print with different digits than the source. This can happen because
// Holdfast's parser normalizes numbers, while Valkey, for example, keeps their original text.
struct AlteredNumber {
  std::size_t position = 0;  // the index among all numbers in the document
  std::string_view text;
  // False if `text` is just a longer spelling of the same double, like 0.10000000000000001 for 0.1.
  bool is_rounded = false;
};
std::vector<AlteredNumber> find_altered_numbers(std::string_view json);
// Returns a warning about the first number in `json` that would be rounded, or an empty string.
std::string describe_rounding(std::string_view key, std::string_view json);

}  // namespace holdfast::tools::importing
