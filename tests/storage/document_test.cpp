// The examples in docs/internals/log-format.md and docs/internals/snapshot-format.md must match the
// files on disk.
#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

#include "paths.hpp"
#include "storage/snapshot_fixture.hpp"

namespace holdfast::storage {
namespace {

const std::string kLogFormat = tests_folder() + "/../docs/internals/log-format.md";
const std::string kSnapshotFormat = tests_folder() + "/../docs/internals/snapshot-format.md";

// Returns the text between ```KIND and ```.
std::string block(const std::string& document, const std::string& kind) {
  std::ifstream file(document);
  std::string text;
  bool inside = false;
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with("```")) {
      inside = line == "```" + kind;
    } else if (inside) {
      text += line + "\n";
    }
  }
  return text;
}

std::string bytes_of_hex_block(const std::string& document) {
  std::istringstream lines(block(document, "hex"));
  std::string bytes;
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line.substr(6, 16 * 3));
    for (std::string word; words >> word;) {
      bytes += static_cast<char>(std::stoi(word, nullptr, 16));
    }
  }
  return bytes;
}

// For the message of a failed test, from which the example can be copied.
std::string hex_block_of(std::string_view bytes) {
  std::string text;
  char buffer[32];
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    if (at % 16 == 0) std::snprintf(buffer, sizeof(buffer), "\n%04zx ", at), text += buffer;
    std::snprintf(buffer, sizeof(buffer), " %02x", static_cast<unsigned char>(bytes[at]));
    text += buffer;
  }
  return text;
}

TEST(LogFormatDocument, Example_IsWhatIsWritten) {
  sim::VirtualDisk disk;
  ASSERT_TRUE(DataFolder::open(disk, kDir, kIdentity));
  auto opened = open_wal(disk);
  ASSERT_TRUE(opened);
  ASSERT_TRUE(opened->wal.append(vote(1, 3)));
  ASSERT_TRUE(opened->wal.sync());
  opened->wal.mark();
  const raft::Entry noop{Term(1), raft::EntryKind::kNoop, Payload()};
  ASSERT_TRUE(opened->wal.append(entries(1, {noop, entry(1, "hello")})));
  ASSERT_TRUE(opened->wal.close());

  std::string expected = bytes_of_hex_block(kLogFormat);
  ASSERT_EQ(expected.size(), 320u);
  expected.resize(4096);
  EXPECT_TRUE(disk.contents(segment_path(1)) == expected)
      << hex_block_of(disk.contents(segment_path(1)).substr(0, 320));
  EXPECT_EQ(disk.contents(kDir + "/identity"), block(kLogFormat, "text"));
}

TEST(SnapshotFormatDocument, Example_IsWhatIsWritten) {
  sim::VirtualDisk disk;
  make_folder(disk);
  auto store = open_store(disk);
  ASSERT_TRUE(store);
  raft::SnapshotMeta meta{.last = {Index(2), Term(1)}, .membership = {}};
  meta.membership.members.push_back({.id = NodeId(3), .address = "a:7103", .directory = 9});
  meta.membership.cluster = 77;
  ASSERT_TRUE(store->begin(meta, 0x1122334455667788));
  ASSERT_TRUE(store->add("hello"));
  const auto made = store->finish();
  ASSERT_TRUE(made);

  const std::string expected = bytes_of_hex_block(kSnapshotFormat);
  EXPECT_TRUE(disk.contents(made->path) == expected) << hex_block_of(disk.contents(made->path));
  EXPECT_EQ(made->path.substr(kDir.size()) + "\n", "/snapshot/" + block(kSnapshotFormat, "text"));
}

TEST(LogFormatDocument, EveryRowOfTheTable_HasItsTest) {
  std::ifstream doc(kLogFormat);
  std::stringstream source;
  for (const char* name : {"recovery_table_test.cpp", "reuse_test.cpp"}) {
    source << std::ifstream(tests_folder() + "/storage/log/" + name).rdbuf();
  }
  int rows = 0;
  for (std::string line; std::getline(doc, line);) {
    if (!line.starts_with("| ") || std::string_view("TLFS").find(line[2]) == std::string::npos) {
      continue;
    }
    const std::string row = line.substr(2, line.find(' ', 2) - 2);
    EXPECT_NE(source.str().find(", " + row + "_"), std::string::npos) << row;
    ++rows;
  }
  EXPECT_EQ(rows, 26);
}

}  // namespace
}  // namespace holdfast::storage
