// The first line of the input is a JSON path, and the rest a document. For a valid document:
// - Pretty-printing and parsing it again must give the same compact (minified) text.
// - Editing the path's matches must leave valid, compact JSON.
//
// The path is also evaluated on invalid text, which must not crash. A node can hold such text while
// a document is arriving in chunks.

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.hpp"
#include "json/edits.hpp"
#include "json/format.hpp"
#include "json/parser.hpp"
#include "json/path.hpp"

namespace holdfast::json {
namespace {

constexpr std::uint64_t kWorkMax = 200'000;

void check_compact(const std::string& text) {
  CHECK(to_compact(text).value().text == text);
}

std::vector<Value> first_matches(const Path& path, const Value& root) {
  std::vector<Value> matches;
  path.select(root, WorkLimit(kWorkMax), [&](const Value& match) {
    matches.push_back(match);
    return matches.size() < 32;
  });
  return matches;
}

// Erases, replaces and merges the path's matches, and checks each result. `compact` is first put
// between two padding strings, so that a long input straddles two of the Document's storage blocks.
void check_edits(const Path& path, const Compact& compact) {
  std::string text = "[\"";
  text.append(1470, 'x').append("\",").append(compact.text).append(",\"").append(800, 'x') += "\"]";
  const Document padded = Document::of(text), alone = Document::of(compact.text);
  const std::vector<Value> matches = first_matches(path, padded.root().child(1).value());
  Edits erased(1 << 20), replaced(1 << 20), merged(1 << 20);
  for (const Value& match : matches) {
    CHECK(are_equal(match, Document::parse(match.text()).value().root()));
    erased.erase(match, match);
    replaced.replace(match, compact.text, compact.depth);
    merged.merge(match, alone.root(), compact.depth, WorkLimit());
  }
  for (Edits* edits : {&erased, &replaced, &merged}) {
    if (const auto result = edits->apply_to(padded)) check_compact(result->document.text());
  }
}

void run(std::string_view input) {
  const std::size_t line_end = std::min(input.find('\n'), input.size());
  const auto path = Path::parse(input.substr(0, line_end));
  const std::string_view text = input.substr(std::min(line_end + 1, input.size()));
  if (const auto compact = to_compact(text)) {
    const std::string lines = formatted(compact->text, {" ", "\n", " "}, SIZE_MAX).value();
    CHECK(to_compact(lines).value().text == compact->text);
    if (path && compact->depth < kDepthMax) check_edits(*path, *compact);
  } else if (path) {
    const Document malformed = Document::of(text);
    for (const Value& match : first_matches(*path, malformed.root()))
      CHECK(match.text().size() <= text.size());
  }
}

}  // namespace
}  // namespace holdfast::json

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  holdfast::json::run({reinterpret_cast<const char*>(data), size});
  return 0;
}
