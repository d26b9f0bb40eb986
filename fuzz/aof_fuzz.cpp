// Reads the input as the commands of an append-only file. The result must not depend on how the
// bytes are split, and a truncated file must give a prefix of the same commands.

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.hpp"
#include "tools/import/command_reader.hpp"

namespace holdfast::tools::importing {
namespace {

struct Commands : Destination {
  void add(const Place& place, Args args) override {
    CHECK(!args.empty() && place.number > last_number);
    last_number = place.number;
    all.emplace_back(args.begin(), args.end());
  }

  std::vector<std::vector<std::string>> all;
  std::uint64_t last_number = 0;
  bool is_refused = false;
};

Commands read_commands(std::string_view file, std::size_t chunk_bytes, const CommandFormat& format,
                       bool needs_last_line_break) {
  Commands commands;
  CommandReader reader({}, 0, commands, format);
  try {
    for (std::size_t at = 0; at < file.size(); at += chunk_bytes) {
      reader.feed(file.substr(at, chunk_bytes),
                  [&](std::uint64_t offset) { CHECK(offset <= file.size()); });
    }
    reader.finish(needs_last_line_break);
  } catch (const Failure&) {
    commands.is_refused = true;
  }
  return commands;
}

void read_file(std::string_view file) {
  for (const CommandFormat& format :
       {CommandFormat{.kept_bytes_max = 20}, {.may_be_typed = true}}) {
    // Inline commands (`may_be_typed`) normally need no final line break. But require one if the
    // file ends in '\0', because the result would otherwise depend on the chunk size. The reader
    // takes a last chunk of only zeros as a truncation, but parses zeros that follow other bytes.
    const bool needs_break = !format.may_be_typed || file.ends_with('\0');
    const Commands whole = read_commands(file, file.size(), format, needs_break);
    const Commands split = read_commands(file, 1 + file.size() % 16, format, needs_break);
    CHECK(split.all == whole.all && split.is_refused == whole.is_refused);
    const Commands cut =
        read_commands(file.substr(0, file.size() * 2 / 3), file.size(), format, true);
    CHECK(std::ranges::mismatch(cut.all, whole.all).in1 == cut.all.end());
  }
}

}  // namespace
}  // namespace holdfast::tools::importing

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  holdfast::tools::importing::read_file({reinterpret_cast<const char*>(data), size});
  return 0;
}
