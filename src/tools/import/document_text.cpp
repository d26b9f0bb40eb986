#include "tools/import/document_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "json/scalars.hpp"
#include "kv/rdb/cbor.hpp"
#include "kv/rdb/rdb_module.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools::importing {
namespace {

std::string significant_digits(std::string_view number) {
  std::string digits(number.substr(0, number.find_first_of("eE")));
  std::erase_if(digits, [](char byte) { return byte == '-' || byte == '.'; });
  digits.erase(digits.find_last_not_of('0') + 1);
  return digits.erase(0, digits.find_first_not_of('0'));
}

// Describes how storing the number `text` would alter it, or returns nullopt if it would not. The
// exponents need no comparison, because any rounding also changes the significant digits.
std::optional<AlteredNumber> alteration_of(std::string_view text, std::size_t position) {
  using Limits = std::numeric_limits<double>;
  if (text.size() <= Limits::digits10 && text.find_first_of("eE") == text.npos) return std::nullopt;
  const auto number = json::read_number(text);
  if (!number) return std::nullopt;  // the whole document is rejected elsewhere
  std::string stored;
  json::append_number(stored, *number);
  const std::string digits = significant_digits(text);
  if (digits == significant_digits(stored)) return std::nullopt;
  const bool names_the_double =
      text.find_first_of(".eE") != text.npos && digits.size() <= Limits::max_digits10 &&
      digits ==
          significant_digits(fmt::format("{:.{}e}", json::to_double(*number), digits.size() - 1));
  return AlteredNumber{position, text, !names_the_double};
}

}  // namespace

bool is_document(std::string_view value) {
  kv::RdbReader in(value, 0);
  return in.byte() == kv::rdb::kModule && kv::ModuleId{in.length()}.type() == kv::Type::kJson;
}

bool is_cbor_document(std::string_view value) {
  constexpr std::uint64_t kCborVersion = 4;
  return is_document(value) &&
         kv::ModuleId{kv::RdbReader(value.substr(1), 0).length()}.version() == kCborVersion;
}

std::optional<std::string> text_of_document(std::string_view value) {
  if (!is_document(value)) return std::nullopt;
  kv::RdbReader in(value.substr(1), json::Document::kBytesMax);
  in.length();
  if (kv::read_module_field(in) != kv::ModuleField::kString) return std::nullopt;
  std::string text = in.string();
  if (!in.ok()) return std::nullopt;
  if (!is_cbor_document(value)) return text;
  auto shown = kv::cbor_to_json(text, json::Document::kBytesMax, kv::ShortFloats::kAsShown);
  return shown ? std::optional(std::move(*shown)) : std::nullopt;
}

std::vector<AlteredNumber> find_altered_numbers(std::string_view json) {
  std::vector<AlteredNumber> found;
  bool is_in_string = false;
  for (std::size_t at = 0, position = 0; at < json.size(); ++at) {
    const char byte = json[at];
    if (byte == '\\') ++at;
    if (byte == '"') is_in_string = !is_in_string;
    if (is_in_string || (byte != '-' && (byte < '0' || byte > '9'))) continue;
    const std::string_view text =
        json.substr(at, json.find_first_not_of("0123456789+-.eE", at) - at);
    if (const auto altered = alteration_of(text, position++)) found.push_back(*altered);
    at += text.size() - 1;
  }
  return found;
}

std::string describe_rounding(std::string_view key, std::string_view json) {
  const std::vector<AlteredNumber> altered = find_altered_numbers(json);
  const auto first = std::ranges::find(altered, true, &AlteredNumber::is_rounded);
  if (first == altered.end()) return {};
  return fmt::format("{} has a number that no double holds, and gets it rounded: {}",
                     in_quotes(key), in_quotes(first->text));
}

}  // namespace holdfast::tools::importing
