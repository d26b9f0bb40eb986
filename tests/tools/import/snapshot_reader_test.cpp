#include "tools/import/snapshot_reader.hpp"

#include <gtest/gtest.h>

#include <vector>

#include "tools/common/environment.hpp"
#include "tools/import/translator.hpp"

namespace holdfast::tools::importing {
namespace {

using Command = std::vector<std::string>;

// An RDB file that redis-server 7.0 has written, in hex.
constexpr std::string_view kHex =
    "524544495330303130fa0972656469732d76657206372e302e3135fa0a72656469732d62697473c040fa056374"
    "696d65c25e982a6bfa08757365642d6d656dc2f0d90f00fa08616f662d62617365c000f5404423216c7561206e"
    "616d653d6c69620a72656469732e72656769737465725f66756e6374696f6e282266222c2066756e6374696f6e"
    "28292072657475726e203120656e6429fe00fb020112046c69737401020c0c00000002008161020c01fffc00d8"
    "c32cbb0300000004746578740568656c6c6ffe03fb01001004686173680d0d0000000200816602817602ffff9a"
    "c5972b0ae22af7";

std::string file() {
  std::string bytes;
  for (std::size_t i = 0; i < kHex.size(); i += 2) {
    bytes += static_cast<char>(std::stoi(std::string(kHex.substr(i, 2)), nullptr, 16));
  }
  return bytes;
}

// Gives one byte at a time, so that each number and string crosses the end of the buffer.
struct Trickle : ByteSource {
  explicit Trickle(std::string_view bytes) : rest(bytes) {}
  std::size_t read(std::span<char> bytes) override {
    const std::size_t size = rest.copy(bytes.data(), 1);
    rest.remove_prefix(size);
    return size;
  }
  std::string_view rest;
};

struct Recorded : Destination {
  void add(const Place& /*place*/, Args args) override {
    commands.emplace_back(args.begin(), args.end());
  }
  std::vector<Command> commands;
};

void read_snapshot(Input& input, SnapshotSink* sink) {
  const LeaveOut refuse = [](const Place&, const std::string&) { return false; };
  LargestParts largest;
  if (!is_snapshot(input)) throw Failure("no snapshot");
  SnapshotReader(input, sink, refuse, largest).read({});
}

TEST(SnapshotReader, WithoutImportCommands_RebuildsKeysAndFunctionsWithPlainCommands) {
  const std::string bytes = file();
  Trickle source(bytes);
  Input input(source);
  Recorded recorded;
  run_in_process([&](Environment& environment) {
    Translator translator(environment, recorded, {.takes_import_commands = false}, {});
    read_snapshot(input, &translator);
    return 0;
  });
  const std::vector<Command> expected{
      {"FUNCTION", "LOAD", "REPLACE",
       "#!lua name=lib\nredis.register_function(\"f\", function() return 1 end)"},
      {"SELECT", "0"},
      {"UNLINK", "list"},
      {"RPUSH", "list", "a", "12"},
      {"PERSIST", "list"},
      {"UNLINK", "text"},
      {"SET", "text", "hello"},
      {"PEXPIREAT", "text", "4102444800000"},
      {"SELECT", "3"},
      {"UNLINK", "hash"},
      {"HSET", "hash", "f", "v"},
      {"PERSIST", "hash"}};
  EXPECT_EQ(recorded.commands, expected);
}

TEST(SnapshotReader, CutOrChanged_IsRefusedByTheFirstPass) {
  const std::string whole = file();
  const auto check = [](const std::string& bytes) {
    Input input(bytes);
    read_snapshot(input, nullptr);
  };
  Trickle source(whole);
  Input input(source);
  EXPECT_NO_THROW(read_snapshot(input, nullptr));
  for (std::size_t at = 0; at < whole.size(); ++at) {
    EXPECT_THROW(check(whole.substr(0, at)), Failure) << at;
    std::string changed = whole;
    changed[at] ^= 4;
    EXPECT_THROW(check(changed), Failure) << at;
  }
}

}  // namespace
}  // namespace holdfast::tools::importing
