#include "tools/watch/printer.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/locale/utf.hpp>
#include <span>

#include "base/escape.hpp"

namespace holdfast::tools::watching {
namespace {

namespace utf = boost::locale::utf;

// Returns a string of JSON, or one that redis-cli reads. JSON has no string for bytes that are not
// UTF-8, so these become an object.
std::string as_string(std::string_view bytes, bool json) {
  std::string text = "\"";
  for (std::string_view rest = bytes; !rest.empty();) {
    const auto* end = rest.begin();
    const utf::code_point code = utf::utf_traits<char>::decode(end, rest.end());
    const bool is_valid = code != utf::illegal && code != utf::incomplete;
    if (!is_valid && json) {
      return fmt::format(R"({{"hex":"{:02x}"}})", fmt::join(std::as_bytes(std::span(bytes)), ""));
    }
    const std::string_view character(rest.begin(), is_valid ? end : rest.begin() + 1);
    rest.remove_prefix(character.size());
    const bool is_control = code != '\n' && (code < ' ' || (code >= 0x7f && code < 0xa0));
    if (json && is_control) {
      text += fmt::format("\\u{:04x}", code);
    } else {
      text += is_valid && code >= 0xa0 ? character : with_escapes(character, "\"\\\n");
    }
  }
  return text + '"';
}

std::string text_line(const Change& change) {
  const std::string key = as_string(change.key, false);
  const bool is_plain = !change.key.empty() && key.size() == change.key.size() + 2 &&
                        change.key.find_first_of(" '") == std::string::npos;
  std::string line = change.event + " " + (is_plain ? change.key : key);
  if (change.type == "none") return line;
  if (change.type != "string" || !change.value) line += " (" + change.type + ")";
  if (!change.value) return line;
  for (const std::string& element : *change.value) line += " " + as_string(element, false);
  return line;
}

std::string json_line(const Change& change) {
  std::string line =
      fmt::format(R"({{"event":{},"key":{},"revision":{},"type":{})", as_string(change.event, true),
                  as_string(change.key, true), change.revision, as_string(change.type, true));
  if (change.value) {
    std::string elements;
    for (const std::string& element : *change.value) {
      elements += (elements.empty() ? "" : ",") + as_string(element, true);
    }
    line += R"(,"value":)" + (change.type == "string" ? elements : "[" + elements + "]");
  }
  return line + fmt::format(R"(,"more":{}}})", change.more);
}

}  // namespace

void Printer::print(const Change& change) {
  constexpr std::size_t kBufferBytes = 64 << 10;
  lines_ += (json_ ? json_line(change) : text_line(change)) + "\n";
  if (lines_.size() >= kBufferBytes) flush();
}

void Printer::print_mark(std::string_view event) {
  lines_ += json_ ? fmt::format("{{\"event\":\"{}\"}}\n", event) : std::string(event) + "\n";
}

}  // namespace holdfast::tools::watching
