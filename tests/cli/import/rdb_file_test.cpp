#include "cli/import/rdb_file.hpp"

#include <gtest/gtest.h>

#include <vector>

#include "resp/reply_writer.hpp"

namespace holdfast::cli {
namespace {

using Command = std::vector<std::string>;

// Written by redis-server 7.0.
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

std::string requests(const std::vector<Command>& commands) {
  std::string text;
  for (const Command& words : commands) resp::write_request(words, text);
  return text;
}

TEST(ConvertRdbFile, OfRedis_RebuildsKeysAndFunctions) {
  std::string written;
  const auto converted = convert_rdb_file(file(), [&](std::string_view commands) {
    written += commands;
    return true;
  });
  ASSERT_TRUE(converted) << converted.error();
  EXPECT_EQ(written,
            requests({{"FUNCTION", "LOAD", "REPLACE",
                       "#!lua name=lib\nredis.register_function(\"f\", function() return 1 end)"},
                      {"DEL", "list"},
                      {"RPUSH", "list", "a", "12"},
                      {"SET", "text", "hello", "PXAT", "4102444800000"},
                      {"SELECT", "3"},
                      {"DEL", "hash"},
                      {"HSET", "hash", "f", "v"}}));
}

TEST(ConvertRdbFile, CutOrChanged_WritesNothing) {
  const std::string whole = file();
  const auto expect_refused = [](const std::string& bytes, std::size_t at) {
    const auto converted = convert_rdb_file(bytes, [](std::string_view) {
      ADD_FAILURE() << "commands were written";
      return false;
    });
    EXPECT_FALSE(converted) << at;
  };
  for (std::size_t at = 0; at < whole.size(); ++at) {
    expect_refused(whole.substr(0, at), at);
    std::string changed = whole;
    changed[at] ^= 4;
    expect_refused(changed, at);
  }
}

}  // namespace
}  // namespace holdfast::cli
