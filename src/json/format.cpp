#include "json/format.hpp"

#include <bit>

#include "base/work_meter.hpp"
#include "json/scanner.hpp"

namespace holdfast::json {
namespace {

// Pretty-prints `compact`. All output goes through put(text, n), which must write `text` n times.
template <class Put>
void put_formatted(std::string_view compact, const Format& format, const Put& put) {
  std::size_t done = 0, depth = 0;
  const auto insert = [&](std::size_t at, std::string_view text, std::size_t indents) {
    put(compact.substr(done, at - done), 1);
    put(text, 1);
    if (!format.indent.empty()) put(format.indent, indents);
    done = at;
  };
  Scanner scanner({});
  for (std::size_t window = 0; window < compact.size(); window += Scanner::kWindowBytes) {
    const Scanner::Marks marks = scanner.read(compact.substr(window));
    for (auto left = marks.commas | marks.colons | marks.brackets; left != 0; left &= left - 1) {
      const std::size_t at = window + static_cast<std::size_t>(std::countr_zero(left));
      if (compact[at] == ':') {
        insert(at + 1, format.space, 0);
      } else if (compact[at] == ',') {
        insert(at + 1, format.newline, depth);
      } else if (opens(compact[at])) {
        ++depth;
        if (at + 1 < compact.size() && !closes(compact[at + 1]))
          insert(at + 1, format.newline, depth);
      } else if (depth > 0) {
        --depth;
        if (!opens(compact[at - 1])) insert(at, format.newline, depth);
      }
    }
  }
  put(compact.substr(done), 1);
}

}  // namespace

std::optional<std::string> formatted(std::string_view compact, const Format& format,
                                     std::size_t bytes_max) {
  count_work(Effort::kJsonParsing, compact.size());
  std::size_t size = 0, parts = 0;
  put_formatted(compact, format, [&](std::string_view text, std::size_t times) {
    if (size <= bytes_max) size += text.size() * times;
    parts += times;
  });
  if (size > bytes_max) return std::nullopt;
  count_work(Effort::kVisit, parts);
  std::string out;
  out.reserve(size);
  put_formatted(compact, format, [&](std::string_view text, std::size_t times) {
    for (; times > 0; --times) out += text;
  });
  return out;
}

}  // namespace holdfast::json
